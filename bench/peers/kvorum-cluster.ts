import { ask } from "./ask.ts";
import type { ClusterKind, MemberSpec } from "./cluster.ts";
import { kvorumProgram } from "./kvorum.ts";

/** Voters from this checkout, which sync every write on a majority before replying. */
export const kvorumVoters: ClusterKind = {
  name: "kvorum",
  command: (spec, specs) => [
    ...kvorumMember(spec, "always"),
    "--cluster",
    specs.map(({ id, peerPort }) => `${id}=127.0.0.1:${peerPort}`).join(","),
  ],
  // The read is linearizable, so it succeeds only on a member that knows its leader and has caught up.
  serves: (port) => ask(port, "GET", "no such key"),
  leads: async (port) => ((await ask(port, "ROLE")) as unknown[])[0] === "master",
};

/** kvorum voters that also serve etcd clients. */
export const kvorumForEtcd: ClusterKind = {
  ...kvorumVoters,
  command: (spec, specs) => [
    ...kvorumVoters.command(spec, specs),
    ...["--etcd-listen", `127.0.0.1:${spec.etcdPort}`],
  ],
};

/** kvorum voters that reach each other through proxies, which listen on the same ports of `host`. */
export function kvorumBehind(host: string): ClusterKind {
  return {
    ...kvorumVoters,
    command: (spec, specs) => [
      ...kvorumMember(spec, "always"),
      ...["--announce", `${host}:${spec.port}`],
      ...["--cluster", specs.map(({ id, peerPort }) => `${id}=${host}:${peerPort}`).join(",")],
    ],
  };
}

/** One voter with learners that follow it. Each syncs writes to disk within a second. */
export const kvorumLearners: ClusterKind = {
  ...kvorumVoters,
  command: (spec, specs) => [
    ...kvorumMember(spec, "interval"),
    // Give the voter's peer port explicitly, because here it is not the default of client port + 10000.
    ...(spec === specs[0] ? [] : ["--replica-of", `127.0.0.1:${specs[0]!.peerPort}`]),
  ],
};

/** Returns `kind` with more command-line options for each member. */
export function withOptions(kind: ClusterKind, options: readonly string[]): ClusterKind {
  return { ...kind, command: (spec, specs) => [...kind.command(spec, specs), ...options] };
}

/** Returns `kind` with the executable of another checkout. */
export function withProgram(kind: ClusterKind, program: string): ClusterKind {
  return {
    ...kind,
    command: (spec, specs) =>
      kind.command(spec, specs).map((word) => (word === kvorumProgram ? program : word)),
  };
}

function kvorumMember({ id, port, peerPort, folder }: MemberSpec, fsync: "always" | "interval"): string[] {
  return [
    ...[process.execPath, kvorumProgram, "start", "--id", id, "--data", folder, "--fsync", fsync],
    ...["--listen", `127.0.0.1:${port}`, "--peer-listen", `127.0.0.1:${peerPort}`, "--loglevel", "error"],
  ];
}
