/**
 * Loads the TypeScript modules of a test file into the worker's own context. Packages, JavaScript
 * files and `src/` are loaded once for each worker. All other modules are new for each test file, so
 * that files share no fixtures or hooks.
 */
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { constants, Script, SourceTextModule, SyntheticModule } from 'node:vm'
import { createScriptTransformer } from '@jest/transform'

const TRANSFORM_OPTIONS = {
  collectCoverage: false,
  supportsDynamicImport: true,
  supportsExportNamespaceFrom: true,
  supportsStaticESM: true,
  supportsTopLevelAwait: true,
}

const sharedModules = new Map()
/** Says for each module where its imports are kept. */
const scopes = new WeakMap()
const compiledFiles = new Map()
let transformer
/** Where Jest looks for source maps while the current test file runs. */
let currentSourceMaps
/** node:vm cannot link two graphs at once if they have a module in common. */
let linking = Promise.resolve()

/** `globals` is what the file gets from `@jest/globals`. */
export async function importTestFile(path, { config, globals, sourceMaps }) {
  transformer ??= await createScriptTransformer(config)
  currentSourceMaps = sourceMaps
  for (const [file, { sourceMapPath }] of compiledFiles) sourceMaps.set(file, sourceMapPath)
  const scope = { modules: new Map(), source: join(config.rootDir, 'src/'), globals }
  await evaluate(sourceModule(path, scope))
}

function sourceModule(path, importerScope) {
  const { source } = importerScope
  const scope = path.startsWith(source) ? { modules: sharedModules, source } : importerScope
  if (!scope.modules.has(path)) {
    const module = new SourceTextModule(compile(path), {
      identifier: path,
      initializeImportMeta,
      importModuleDynamically,
    })
    scopes.set(module, scope)
    scope.modules.set(path, module)
  }
  return scope.modules.get(path)
}

function compile(path) {
  if (!compiledFiles.has(path))
    compiledFiles.set(path, transformer.transform(path, TRANSFORM_OPTIONS))
  const { code, sourceMapPath } = compiledFiles.get(path)
  currentSourceMaps.set(path, sourceMapPath)
  return code
}

function initializeImportMeta(meta, { identifier }) {
  meta.url = pathToFileURL(identifier).href
  meta.filename = identifier
  meta.dirname = dirname(identifier)
}

async function importModuleDynamically(specifier, importer) {
  return evaluate(await findModule(specifier, importer))
}

async function evaluate(module) {
  const linked = linking.then(() => module.status === 'unlinked' && module.link(findModule))
  linking = linked.catch(() => undefined)
  await linked
  await module.evaluate()
  return module
}

function findModule(specifier, importer) {
  const scope = scopes.get(importer)
  if (specifier === '@jest/globals') return moduleOf(scope.globals)
  if (!specifier.endsWith('.ts')) return importWithNode(specifier, importer).then(moduleOf)
  const path = specifier.startsWith('file:') ? fileURLToPath(specifier) : specifier
  return sourceModule(resolve(dirname(importer.identifier), path), scope)
}

/** Resolves the specifier from the importer's folder. */
function importWithNode(specifier, { identifier }) {
  const script = new Script(`import(${JSON.stringify(specifier)})`, {
    filename: identifier,
    importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
  })
  return script.runInThisContext()
}

function moduleOf(exports) {
  const module = new SyntheticModule(Object.keys(exports), () => {
    for (const [name, value] of Object.entries(exports)) module.setExport(name, value)
  })
  return module
}
