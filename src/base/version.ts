/** The version of Drover, which the bundler fills in. */
export const VERSION = process.env['DROVER_VERSION'] ?? 'development'

/** Beside the bundle, wherever that runs: its version and commit. */
export const BUILD_FILE = 'build.json'
