/**
 * Stands for `node:http` in a bundle. An `import` reads every export of that module, and since
 * Node.js 22, reading `WebSocket` loads a whole second HTTP client. That takes several MB.
 */
module.exports = process.getBuiltinModule('node:http')
