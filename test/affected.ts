import { readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { listOf, slowLists } from "./lists.ts";

/**
 * The parts of the product that each group tests, as path prefixes, in addition to those that its test files import
 * or are next to. Imports cannot tell all of them, because most tests start the whole program.
 */
export const testedParts: Readonly<Record<string, readonly string[]>> = {
  backups: modules("backups cli engine/snapshot log node platform remote replica"),
  clients: [
    ...modules("adapters client engine http node protocol sentinel server watches"),
    ...["docs/guides/", "examples/", "scripts/library.", "scripts/inline-assets.", "scripts/entry-points."],
  ],
  cluster: modules("certificates cli log node peers platform raft remote replica server supervisor"),
  endurance: modules("engine etcd http lua pubsub replica server watches"),
  engine: modules("engine json log lua rdb search"),
  migration: modules("cli engine etcd migrate rdb"),
  operations: [
    ...modules("certificates cli http node remote settings supervisor"),
    ...["dashboard/", "deploy/", ".dockerignore", "scripts/dashboard."],
  ],
  planted: modules("client engine etcd log raft replica search server shards watches"),
  protocols: modules("engine etcd json lua protocol pubsub server watches"),
  releases: modules("cli client engine json log lua node peers protocol raft rdb replica server settings"),
  shards: modules(
    "backups cli client engine migrate node peers pubsub raft replica server shards supervisor",
  ),
  simulator: modules("client engine etcd log peers pubsub raft replica search server shards watches"),
};

/** A change to these paths affects every group. */
const sharedParts: readonly string[] = [
  ...modules("base"),
  ...["bin/", "package.json", "package-lock.json", "tsconfig.json", ".ci/install"],
  ...["scripts/bundl", "scripts/code-cache.", "scripts/launcher.", "scripts/link-chunks."],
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

function modules(names: string): string[] {
  return names.split(" ").map((name) => `src/${name}/`);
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
  // Nearly every test uses a source file through some helper, so only direct imports and the same module count.
  if (/^src\/.+(?<!\.test)\.ts$/.test(file)) {
    const module = `${file.split("/", 2).join("/")}/`;
    const isUser = (path: string): boolean => path.startsWith(module) || references.get(path)!.has(file);
    return [...references.keys()].filter(isTest).filter(isUser);
  }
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
