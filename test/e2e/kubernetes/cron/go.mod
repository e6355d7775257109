// The library that reads the schedules of CronJobs, in the version that Kubernetes requires in ../kube/go.mod.
module drover.io/test/cron

go 1.26.0

require github.com/robfig/cron/v3 v3.0.1
