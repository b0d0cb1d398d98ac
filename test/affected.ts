import { readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { listOf, slowLists } from "./lists.ts";

/**
 * The parts of the product that each group tests, as path prefixes. Imports cannot tell this, because most tests
 * start the whole program.
 */
export const testedParts: Readonly<Record<string, readonly string[]>> = {
  backups: modules("backups", "log", "node", "platform", "remote", "replica", "engine/snapshot"),
  clients: [
    ...modules("adapters", "client", "engine", "http", "node", "protocol", "sentinel", "server", "watches"),
    ...["docs/guides/", "examples/", "scripts/library.", "scripts/inline-assets.", "scripts/entry-points."],
  ],
  cluster: modules(
    "certificates",
    "log",
    "node",
    "peers",
    "platform",
    "raft",
    "replica",
    "server",
    "supervisor",
  ),
  endurance: modules("engine", "etcd", "http", "lua", "pubsub", "replica", "server", "watches"),
  engine: modules("engine", "json", "log", "lua", "rdb"),
  migration: modules("migrate", "rdb", "engine/commands/dump", "engine/types"),
  operations: [
    ...modules("certificates", "cli", "http", "node", "settings", "supervisor"),
    ...["dashboard/", "deploy/", ".dockerignore"],
  ],
  planted: modules("client", "engine", "etcd", "log", "raft", "replica", "server", "shards", "watches"),
  protocols: modules("engine", "etcd", "json", "lua", "protocol", "pubsub", "server", "watches"),
  releases: modules(
    "cli",
    "client",
    "engine",
    "json",
    "log",
    "lua",
    "peers",
    "protocol",
    "rdb",
    "server",
    "settings",
  ),
  shards: modules("node", "replica", "server", "shards", "engine/commands/shard"),
  simulator: modules(
    "client",
    "engine",
    "etcd",
    "log",
    "peers",
    "raft",
    "replica",
    "server",
    "shards",
    "watches",
  ),
};

/** A change to these paths affects every group. */
const sharedParts: readonly string[] = [
  ...modules("base"),
  ...["bin/", "package.json", "package-lock.json", "tsconfig.json", ".ci/install"],
  ...["scripts/bundl", "scripts/launcher.", "scripts/link-chunks."],
];

/** Returns the groups whose results can depend on the `changed` files of the checkout in `root`. */
export function affectedGroups(root: string, changed: readonly string[]): string[] {
  const references = readReferences(root);
  const lists = new Set(changed.flatMap((file) => testsThatUse(file, references)).map(listOf));
  const hasChanged = (prefix: string): boolean =>
    changed.some((file) => file.startsWith(prefix) && !/(?:README\.md|\.test\.ts)$/.test(file));
  return Object.keys(slowLists).filter(
    (list) => list !== "ci" && (lists.has(list) || [...sharedParts, ...testedParts[list]!].some(hasChanged)),
  );
}

function modules(...names: string[]): string[] {
  return names.map((name) => `src/${name}/`);
}

/** The tests and their helpers, each with the paths of the modules and pages that it imports, starts or reads. */
type References = ReadonlyMap<string, ReadonlySet<string>>;

const testFolders = ["bench", "sim", "test"];

function readReferences(root: string): References {
  const pathsIn = (folder: string): string[] =>
    readdirSync(join(root, folder), { recursive: true }).map((path) => `${folder}/${path}`);
  const paths = [
    ...testFolders.flatMap(pathsIn).filter((path) => path.endsWith(".ts")),
    ...pathsIn("src").filter(isTest),
  ];
  return new Map(paths.map((path) => [path, referencesOf(path, readFileSync(join(root, path), "utf8"))]));
}

/** Resolves each path in a string both from the file's folder and from the repository, and maps built files to sources. */
function referencesOf(path: string, text: string): Set<string> {
  const targets = [...text.matchAll(/"([\w./-]+\.(?:[jt]s|md))"/g)].map(([, target]) =>
    target!.replace(/js$/, "ts"),
  );
  return new Set(
    targets.flatMap((target) => [
      posix.join(posix.dirname(path), target),
      target.replace(/^(?:\.\.\/|dist\/)+/, ""),
    ]),
  );
}

/** Returns the test files that are `file` or use it, directly or through helpers. */
function testsThatUse(file: string, references: References): string[] {
  if (file.startsWith("src/") && !isTest(file)) return [];
  const users = new Set([file]);
  for (const used of users)
    for (const [path, targets] of references) if (targets.has(used) && !isTest(used)) users.add(path);
  if (/\.(?:ts|md)$/.test(file)) return [...users].filter(isTest);
  // Recorded data belongs to the tests of the nearest folder that has any, up to a folder such as test/rdb.
  for (let folder = posix.dirname(file); folder.includes("/"); folder = posix.dirname(folder)) {
    const nearby = [...references.keys()].filter((path) => isTest(path) && path.startsWith(`${folder}/`));
    if (nearby.length > 0) return nearby;
  }
  return [];
}

function isTest(path: string): boolean {
  return path.endsWith(".test.ts");
}
