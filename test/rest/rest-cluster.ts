import { ShardedProcesses } from "../support/sharded-processes.ts";

export const password = "the-password";
const restPort = 8079;

/** Three machines with a password and the REST port. Without `shards`, each is one plain node. */
export class RestCluster extends ShardedProcesses {
  static async startWith(shards: number, ...args: readonly string[]): Promise<RestCluster> {
    const cluster = new RestCluster({
      shards,
      args,
      argsOfHost: (host) => ["--rest-listen", `${host}:${restPort}`],
      environment: { KVORUM_REQUIREPASS: password, KVORUM_CLUSTER_SECRET: "the secret of the members" },
    });
    try {
      await Promise.all(
        cluster.founders.map((id) => cluster.startMachine(id).sees(/serves on|runs the members/)),
      );
      await cluster.untilServing(Math.max(shards, 1));
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** The URL of a member, such as "n2" or "n2.1". */
  urlOf(member: string): string {
    return `http://${this.addressOf(member).host}:${restPort + Number(member.split(".")[1] ?? 0)}`;
  }
}
