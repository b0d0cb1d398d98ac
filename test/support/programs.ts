import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync, readdirSync } from "node:fs";
import { delimiter, join } from "node:path";
import { noRight } from "../../scripts/test-report.ts";

/** Programs that tests use, each with the Debian package that gives it. */
const debianPackages = {
  "redis-server": "redis-server",
  "redis-cli": "redis-tools",
  "redis-benchmark": "redis-tools",
  nc: "netcat-openbsd",
  etcd: "etcd-server",
  etcdctl: "etcd-client",
  ip: "iproute2",
  unshare: "util-linux",
  setsid: "util-linux",
  script: "bsdutils",
  chromium: "chromium",
  patroni: "patroni",
  "prometheus-redis-exporter": "prometheus-redis-exporter",
  pg_ctl: "postgresql",
} as const;

export type ProgramName = keyof typeof debianPackages;

/** Serves as the options of the tests and suites that need the program. */
export interface Program {
  /** Where the program is; its bare name where it is missing and the tests are skipped. */
  readonly path: string;
  /** Why tests that need it are skipped, or false. */
  readonly skip: string | false;
}

/**
 * Looks for a program when a test file is loaded:
 *
 *     const redis = requireProgram("redis-server");
 *     test("answers as Redis does", redis, async () => spawn(redis.path, …));
 *
 * Where it is missing, the test is skipped with a line that names the package; with
 * KVORUM_TESTS_REQUIRE_ALL=1 this throws instead, and the whole file counts as failed.
 */
export function requireProgram(name: ProgramName): Program {
  const path = findProgram(name);
  if (path !== undefined) return { path, skip: false };
  const reason = `needs ${name}: apt-get install ${debianPackages[name]}`;
  if (process.env.KVORUM_TESTS_REQUIRE_ALL === "1") throw new Error(reason);
  return { path: name, skip: reason };
}

/**
 * Serves as the options of a test that needs a right which not everybody has. Without it the test is skipped, also
 * where all programs are required: nothing could be installed for it. `instead` says what shows the same.
 */
export function requireRight(isThere: boolean, what: string, instead: string): { skip: string | false } {
  return { skip: isThere ? false : `${noRight} ${what}; ${instead}` };
}

/** Looks for a module of Debian's Python, as `requireProgram` looks for a program. `path` is that of Python. */
export function requirePythonModule(module: "redis" | "etcd3"): Program {
  const path = "/usr/bin/python3";
  if (spawnSync(path, ["-c", `import ${module}`]).status === 0) return { path, skip: false };
  const reason = `needs Python's module ${module}: apt-get install python3-${module}`;
  if (process.env.KVORUM_TESTS_REQUIRE_ALL === "1") throw new Error(reason);
  return { path, skip: reason };
}

/** Where a program is, if it is here. */
export function findProgram(name: string): string | undefined {
  return (process.env.PATH ?? "")
    .split(delimiter)
    .filter((folder) => folder !== "")
    .concat(postgresFolders())
    .map((folder) => join(folder, name))
    .find(isExecutable);
}

/** Debian has PostgreSQL's programs for servers beside the search path, in a folder for each version. */
function postgresFolders(): string[] {
  const versions = "/usr/lib/postgresql";
  return existsSync(versions) ? readdirSync(versions).map((version) => join(versions, version, "bin")) : [];
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
