#!/bin/sh
# Runs the test's commands, which arrive on the second serial port. Commands and their output
# are one line of Base64 each.
exec <>/dev/ttyS1 >&0
stty raw -echo
echo "0 "
while read -r command; do
  # A pipe, because the policy lets confined programs write to few files.
  output=$(sh -ec "$(echo "$command" | base64 -d)" </dev/null 2>&1)
  echo "$? $(printf %s "$output" | base64 -w0)"
done
