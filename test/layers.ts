import { posix } from "node:path";

/** Names by layer, lowest first. Each may import only those of lower layers, so names in one layer do not import each other. */
type Layers = readonly (readonly string[])[];

/** The modules, which are the folders of src. */
const moduleLayers: Layers = [
  ["base"],
  ["protocol", "raft", "rdb", "lua", "json"],
  ["search"],
  ["engine"],
  ["platform"],
  ["log", "peers", "settings", "certificates"],
  ["replica"],
  ["watches", "pubsub", "client"],
  ["server", "adapters", "remote"],
  ["etcd", "http", "sentinel", "shards"],
  ["node", "migrate", "backups"],
  ["supervisor"],
  ["cli"],
];

/** The files and folders of src/engine. Tests are exempt, since most of them drive a whole Engine. */
const engineLayers: Layers = [
  ["version.ts"],
  ["costs.ts", "replicated-limits.ts"],
  ["storage"],
  ["structures"],
  ["types"],
  ["indexes"],
  ["state"],
  ["executor"],
  ["snapshot", "etcd", "scripts"],
  ["commands"],
  ["engine.ts"],
];

/** The most files in one import cycle, type-only imports included. At run time there must be no cycle at all. */
const cycleFilesMax = 20;
/** The most files in one folder, not counting tests and subfolders. */
const folderFilesMax = 25;

/** Modules without I/O, timers, clocks, randomness or promises. The simulator runs them unchanged. */
export const pureModules: readonly string[] = [
  "base",
  "protocol",
  "raft",
  "rdb",
  "lua",
  "json",
  "search",
  "engine",
];

/** The only package that a pure module may import. It is pure too, and has no dependencies. */
const purePackages: Readonly<Record<string, string>> = { search: "porter2" };

/** The only modules that the client and its adapters may import, so that an application which uses them loads no server code. */
const clientDependencies: Readonly<Record<string, readonly string[]>> = {
  client: ["base", "protocol", "platform"],
  adapters: ["client"],
};

/** Only platform/ does I/O, so that the simulator can replace it. */
const platformOnly = /^node:(?:fs|net|tls)(?:\/|$)/;
/** The same built-in modules without the `node:` prefix. */
const unprefixed: ReadonlySet<string> = new Set(["fs", "fs/promises", "net", "tls"]);

/** Globals and keywords that a pure module must not use. */
const impureNames: readonly string[] = [
  ..."Date Promise async await Intl WeakRef FinalizationRegistry globalThis structuredClone".split(" "),
  ..."process performance crypto fetch console require".split(" "),
  ..."setTimeout setInterval setImmediate queueMicrotask".split(" "),
];
/** Members that are random, or depend on the clock or the locale. */
const impureMembers = /\bMath\s*\.\s*random\b|\bTemporal\s*\.\s*Now\b|\.\s*(?:localeCompare|toLocale\w+)\b/
  .source;
const impure = new RegExp(`(?<![\\w$.#])(?:${impureNames.join("|")})(?![\\w$])|${impureMembers}`, "g");

/** The text of source files by their path from the repository root, with forward slashes. */
export type Sources = ReadonlyMap<string, string>;

/** Describes each layering rule that one file of src violates. `entryPoints` are the sources of the package's exports. */
export function layerViolations(file: string, source: string, entryPoints: readonly string[]): string[] {
  const module = moduleOf(file);
  if (module === undefined || layerOf(moduleLayers, module) < 0) return [hasNoLayer];
  const violations = importsOf(source).flatMap((target) =>
    target.startsWith(".")
      ? checkRelativeImport(file, module, resolve(file, target), entryPoints)
      : checkPackageImport(file, module, target),
  );
  if (isTest(file)) return violations;
  if (module === "engine" && layerOf(engineLayers, enginePartOf(file)) < 0) return [hasNoLayer];
  if (pureModules.includes(module)) return [...violations, ...checkPurity(source)];
  return [...violations, ...checkTimers(file, source), ...checkFileWrites(file, source)];
}

/** Calls that create or rename a file, through a `Disk` or `node:fs`. */
const fileWrites =
  /\w*[dD]isk\s*\.rename\b|\bmode: "create"|(?<![.#])\b(?:openOrCreate|rename)(?=\()|\b(?:renameSync|(?:write|copy)File(?:Sync)?|createWriteStream)\b|\b(?:fs|promises)\.rename\b/g;
/** The files that may make such calls. All others publish files through log/replace-file.ts. */
const mayWriteFiles: readonly RegExp[] = [
  // The disks, their locks and their trash.
  /^src\/platform\/disk\/(?:disk[.-]|retrying-disk|lock-|trash)/,
  // The log and its snapshots, which the simulator crashes at every call.
  /^src\/log\/(?:replace-file|file-helpers|wal\/|retention\/retention|snapshots\/snapshots)/,
  // Empty marker files.
  /^src\/supervisor\/erase\./,
  // Temporary files, which nothing reads after a crash.
  /^src\/(?:platform\/disk\/plain-file|migrate\/spool|backups\/staging)\./,
];

function checkFileWrites(file: string, source: string): string[] {
  if (mayWriteFiles.some((pattern) => pattern.test(file))) return [];
  return [...new Set(source.match(fileWrites))].map(
    (call) => `a power cut can undo ${call}: use log/replace-file.ts`,
  );
}

/** What the fake timers of test runners replace. */
const fakeable =
  /(?<![\w$.#])(?:globalThis\.)?(?:(?:set|clear)(?:Timeout|Interval|Immediate)|queueMicrotask|performance|Date\.now|new Date\(\)|process\.(?:nextTick|hrtime|uptime)|AbortSignal\.timeout)(?![\w$])/g;
/** The source of real timers, and the modules that only the command line runs. */
const mayUseFakeable = /^src\/(?:platform\/real-time\.ts|cli\/|migrate\/|backups\/)/;

function checkTimers(file: string, source: string): string[] {
  if (mayUseFakeable.test(file)) return [];
  const modules = importsOf(source).filter((target) => /^(?:node:)?timers\b/.test(target));
  return (
    [...new Set([...modules, ...(withoutText(source).match(fakeable) ?? [])])]
      // An adapter converts the dates of the application, so it must use the same `Date`.
      .filter((name) => name !== "Date.now" || moduleOf(file) !== "adapters")
      .map((name) => `fake timers replace ${name}: use a Clock or platform/real-time.ts`)
  );
}

const hasNoLayer = "is in no layer: add its folder to test/layers.ts";

function checkRelativeImport(
  file: string,
  module: string,
  path: string,
  entryPoints: readonly string[],
): string[] {
  if (entryPoints.includes(path)) return [`imports the public entry point ${path}`];
  const other = moduleOf(path);
  if (other === undefined) return isTest(file) ? [] : [`imports ${path}, which is not in src`];
  if (other === module) {
    if (module !== "engine" || isTest(file)) return [];
    return checkOrder(engineLayers, enginePartOf(file), enginePartOf(path), path);
  }
  if (clientDependencies[module]?.includes(other) === false) return [`${module} imports ${path}`];
  return checkOrder(moduleLayers, module, other, path);
}

function checkOrder(layers: Layers, importer: string, imported: string, path: string): string[] {
  const layer = layerOf(layers, imported);
  if (importer === imported || (layer >= 0 && layer < layerOf(layers, importer))) return [];
  return [`${importer} imports ${path}, which is not in a lower layer`];
}

/** Checks an import of a package or a built-in module. */
function checkPackageImport(file: string, module: string, target: string): string[] {
  if (target === "kvorum" || target.startsWith("kvorum/"))
    return [`imports the public entry point ${target}`];
  if (isTest(file) || purePackages[module] === target) return [];
  if (pureModules.includes(module)) return [`a pure module imports ${target}`];
  if (unprefixed.has(target)) return [`imports ${target} without node:`];
  if (platformOnly.test(target) && module !== "platform") return [`only platform imports ${target}`];
  return [];
}

function checkPurity(source: string): string[] {
  const words = withoutText(source).match(impure) ?? [];
  return [...new Set(words)].map((word) => `a pure module uses ${word.replace(/\s/g, "")}`);
}

/** The import cycles with more than `cycleFilesMax` files, type-only imports included. */
export function largeCycles(sources: Sources): string[][] {
  return cyclesOf(sources, importsOf).filter((cycle) => cycle.length > cycleFilesMax);
}

/** The import cycles that exist at run time, where a file may run before one that it imports. */
export function runtimeCycles(sources: Sources): string[][] {
  return cyclesOf(sources, runtimeImportsOf);
}

/** The folders with more than `folderFilesMax` source files. */
export function crowdedFolders(sources: Sources): string[] {
  const counts = new Map<string, number>();
  for (const file of sources.keys())
    if (!isTest(file)) counts.set(posix.dirname(file), (counts.get(posix.dirname(file)) ?? 0) + 1);
  return [...counts].filter(([, count]) => count > folderFilesMax).map(([folder]) => folder);
}

/** The strongly connected components of the import graph that have more than one file (Tarjan's algorithm). */
function cyclesOf(sources: Sources, targetsOf: (source: string) => string[]): string[][] {
  const cycles: string[][] = [];
  const stack: string[] = [];
  const finished = new Set<string>();

  /** Returns the lowest stack position that `file` can reach. */
  function visit(file: string): number {
    if (finished.has(file) || !sources.has(file)) return Number.POSITIVE_INFINITY;
    if (stack.includes(file)) return stack.indexOf(file);
    const position = stack.push(file) - 1;
    const reached = targetsOf(sources.get(file)!).map((target) => visit(resolve(file, target)));
    const lowest = Math.min(position, ...reached);
    if (lowest === position) {
      const component = stack.splice(position);
      for (const member of component) finished.add(member);
      if (component.length > 1) cycles.push(component.sort());
    }
    return lowest;
  }

  for (const file of sources.keys()) visit(file);
  return cycles;
}

/** The index of the layer that contains `name`, or -1. */
function layerOf(layers: Layers, name: string): number {
  return layers.findIndex((layer) => layer.includes(name));
}

/** "engine" for src/engine/commands/string/strings.ts. */
function moduleOf(path: string): string | undefined {
  return /^src\/([^/]+)\//.exec(path)?.[1];
}

/** "commands" for src/engine/commands/string/strings.ts. */
function enginePartOf(path: string): string {
  return path.split("/")[2]!;
}

function resolve(file: string, target: string): string {
  return posix.join(posix.dirname(file), target);
}

function isTest(file: string): boolean {
  return file.endsWith(".test.ts");
}

/** The specifiers of all imports and re-exports in a source: static, side-effect and dynamic ones. */
export function importsOf(source: string): string[] {
  const code = withoutComments(source);
  const statements = /(?:^|;)\s*(?:import|export)\b[^;"'`]*?\bfrom\s*["']([^"']+)["']/gm;
  const effects = /(?:^|;)\s*import\s*["']([^"']+)["']/gm;
  const calls = /\b(?:import|require)\s*\(\s*["'`]([^"'`]+)["'`]/g;
  return [statements, effects, calls].flatMap((pattern) =>
    [...code.matchAll(pattern)].map((match) => match[1]!),
  );
}

/** The specifiers that are loaded before a source runs: all imports except type-only and dynamic ones. */
function runtimeImportsOf(source: string): string[] {
  return importsOf(source.replace(/^(?:import|export) type\b[^;]*;|\bimport\s*\(/gm, ""));
}

const comment = /\/\*[\s\S]*?\*\/|\/\/.*/.source;
const quoted = /"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'/.source;
const template = /`(?:\\[\s\S]|[^`\\])*`/.source;
/** A regular expression literal, where an expression may start. Quotes and slashes inside it do not start a string or comment. */
const pattern = /\/(?<=[(,=:[!&|?{};\n]\s*\/)(?![/*])(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\//.source;
const parts = new RegExp(`(${comment})|${quoted}|(${template})|${pattern}`, "g");

function withoutComments(source: string): string {
  return source.replace(parts, (part, isComment) => (isComment === undefined ? part : " "));
}

/** Removes comments and literals, but keeps the code in a template's `${…}`. */
function withoutText(source: string): string {
  return source.replace(parts, (_part, _comment, text) =>
    text === undefined ? " " : [...text.matchAll(/\$\{([^}]*)\}/g)].map((hole) => hole[1]).join(";"),
  );
}
