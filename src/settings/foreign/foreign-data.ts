import { join, resolve } from "node:path";
import { type Address, formatAddress, isWildcardHost } from "../../base/address.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import type { ForeignDirectory } from "../given-values.ts";
import { hasNodeData } from "./directive.ts";

/** The default names of Redis' files, by the directive that changes them. */
export const redisFileNames = {
  appenddirname: "appendonlydir",
  appendfilename: "appendonly.aof",
  dbfilename: "dump.rdb",
} as const;

export const etcdFileNames: readonly string[] = ["member"];

interface Start extends Address {
  readonly data: string;
  readonly memory: boolean;
  readonly sources: Readonly<Record<string, string>>;
}

/**
 * Returns why a node without data must not start: its clients would take the empty store for that of Redis or etcd.
 * It checks the directories that the options of those programs refer to, and the node's own. Without any
 * such option, it checks the directories that those programs use by default.
 */
export function foreignDataRefusals(configured: readonly ForeignDirectory[], start: Start): string[] {
  const { data, memory } = start;
  // A machine without a member of shard 0 has only the file of its supervisor.
  if (!memory && (hasNodeData(data) || systemFiles.exists(join(data, "machine.json")))) return [];
  const own: ForeignDirectory[] = [
    { program: "Redis", path: data, names: Object.values(redisFileNames), flag: "--data" },
    { program: "etcd", path: data, names: etcdFileNames, flag: "--data" },
  ];
  if (configured.length === 0 && start.sources.data === "default")
    own.push(
      { program: "Redis", path: ".", names: Object.values(redisFileNames), flag: "--data" },
      { program: "etcd", path: "default.etcd", names: etcdFileNames, flag: "--data" },
    );
  const found = [...configured, ...(memory ? [] : own)].flatMap((directory) => {
    const name = directory.names.find((each) => systemFiles.exists(join(directory.path, each)));
    return name === undefined ? [] : { ...directory, file: join(directory.path, name) };
  });
  return found
    .filter(({ path }, at) => found.findIndex((other) => resolve(other.path) === resolve(path)) === at)
    .map(({ program, path, file, flag }) => {
      const source = program === "etcd" ? join(file, "snap", "db") : file;
      // Without persistence, the imported data would be gone after the next restart.
      const flags = `${flag} ${shellWord(join(path, "kvorum"))}${memory ? " --appendonly yes" : ""}`;
      return (
        `${file} is data of ${program}, which kvorum does not load, so this node would serve an empty store. ` +
        `To import it, stop ${program} and its clients, start the node with \`${flags}\` from now on, ` +
        `and run \`kvorum import ${shellWord(source)} -c ${clientAddressOf(start)}\`. If the data is not needed, move it away`
      );
    });
}

function clientAddressOf({ host, port }: Address): string {
  return port === 0 ? "HOST:PORT" : formatAddress({ host: isWildcardHost(host) ? "127.0.0.1" : host, port });
}

function shellWord(path: string): string {
  return /\s/.test(path) ? `"${path}"` : path;
}
