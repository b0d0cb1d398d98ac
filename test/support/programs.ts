import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync, readdirSync } from "node:fs";
import { delimiter, join } from "node:path";
import { missingPrivilegePrefix } from "../../scripts/test-report.ts";

/** The external programs that tests use, each with the Debian package that provides it. */
const debianPackages = {
  mkfifo: "coreutils",
  taskset: "util-linux",
  "redis-server": "redis-server",
  "redis-cli": "redis-tools",
  "redis-benchmark": "redis-tools",
  nc: "netcat-openbsd",
  etcd: "etcd-server",
  etcdctl: "etcd-client",
  wget: "wget",
  git: "git",
  busybox: "busybox",
  promtool: "prometheus",
  ip: "iproute2",
  unshare: "util-linux",
  setsid: "util-linux",
  script: "bsdutils",
  chromium: "chromium",
  patroni: "patroni",
  "prometheus-redis-exporter": "prometheus-redis-exporter",
  pg_ctl: "postgresql",
  haproxy: "haproxy",
  nginx: "nginx-light",
  "systemd-analyze": "systemd",
  "docker-compose": "docker-compose",
  bwrap: "bubblewrap",
  ruby: "ruby",
  sidekiq: "ruby-sidekiq",
} as const;

/** Test runners from npm. They are too large to be development dependencies, which every build installs. */
const npmPackages = { jest: "jest jest-environment-jsdom", bun: "bun" } as const;

export type ProgramName = keyof typeof debianPackages | keyof typeof npmPackages;

function installCommand(name: ProgramName): string {
  return name === "jest" || name === "bun"
    ? `npm install --global ${npmPackages[name]}`
    : `apt-get install ${debianPackages[name]}`;
}

/** An external program. Pass it as the options of the tests and suites that need it. */
export interface Program {
  /** The program's path, or just its name if it is missing and the tests are skipped. */
  readonly path: string;
  /** Why tests that need it are skipped, or false. */
  readonly skip: string | false;
}

/**
 * Finds a program. Call it when the test file is loaded:
 *
 *     const redis = requireProgram("redis-server");
 *     test("answers as Redis does", redis, async () => spawn(redis.path, …));
 *
 * If the program is missing, the test is skipped with a message that names the package. With
 * KVORUM_TESTS_REQUIRE_ALL=1 this throws instead, which fails the whole file.
 */
export function requireProgram(name: ProgramName): Program {
  const path = findProgram(name);
  if (path !== undefined) return { path, skip: false };
  const reason = `needs ${name}: ${installCommand(name)}`;
  if (process.env.KVORUM_TESTS_REQUIRE_ALL === "1") throw new Error(reason);
  return { path: name, skip: reason };
}

/**
 * Returns test options for a test that needs a privilege or capability of the machine. Without it the test is
 * skipped even under KVORUM_TESTS_REQUIRE_ALL, since no package can provide it. `instead` names the tests
 * that cover the same behaviour.
 */
export function requireRight(isThere: boolean, what: string, instead: string): { skip: string | false } {
  return { skip: isThere ? false : `${missingPrivilegePrefix} ${what}; ${instead}` };
}

/** Options for the tests that read /proc. */
export const procfs: { skip: string | false } = requireRight(
  process.platform === "linux",
  "read /proc here",
  "run this test on Linux",
);

/** Like `requireProgram`, for a module of Debian's Python. The result's `path` is the Python interpreter. */
export function requirePythonModule(module: "redis" | "etcd3" | "celery" | "rq" | "django_redis"): Program {
  const path = "/usr/bin/python3";
  if (spawnSync(path, ["-c", `import ${module}`]).status === 0) return { path, skip: false };
  const reason = `needs Python's module ${module}: apt-get install python3-${module.replace("_", "-")}`;
  if (process.env.KVORUM_TESTS_REQUIRE_ALL === "1") throw new Error(reason);
  return { path, skip: reason };
}

/** Returns the path of a program, or undefined if it is not installed. */
export function findProgram(name: string): string | undefined {
  return (process.env.PATH ?? "")
    .split(delimiter)
    .filter((folder) => folder !== "")
    .concat(postgresFolders(), "/usr/sbin")
    .map((folder) => join(folder, name))
    .find(isExecutable);
}

/**
 * Returns the directories of PostgreSQL's server programs. Debian installs them outside PATH, in one
 * directory per version.
 */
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
