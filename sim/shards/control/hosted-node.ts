import type { Ownership } from "../../../src/engine/state/shard/ownership.ts";
import type { Identity } from "../../../src/log/directory/identity.ts";
import { shardDirectory } from "../../../src/log/directory/shard-directories.ts";
import type { RunningNode } from "../../../src/node/node.ts";
import type { DurableReplica } from "../../../src/replica/durable-replica.ts";
import type { Member } from "../../../src/replica/member.ts";
import { memberIdOf } from "../../../src/shards/control/reports.ts";
import type { NodeView } from "../node.ts";
import type { Host } from "./host.ts";
import type { HostProcess } from "./host-process.ts";

/** The member of one shard on one host, whether or not the controller has placed one there. */
export class HostedNode implements NodeView {
  readonly id: string;
  readonly host: Host;
  readonly shard: number;
  readonly client: string;
  readonly directory: string;
  readonly machine: NodeView["machine"];

  constructor(host: Host, shard: number) {
    this.id = memberIdOf(host.id, shard);
    this.host = host;
    this.shard = shard;
    this.client = `${host.id}:${host.config.port + shard}`;
    this.directory = shardDirectory(host.config.data, shard);
    this.machine = new MemberMachine(this);
  }

  get running(): RunningNode | undefined {
    return this.host.childOf(this.shard)?.running;
  }

  get isReady(): boolean {
    return this.host.childOf(this.shard)?.isReady === true;
  }

  get member(): Member | undefined {
    return (this.running?.replica as DurableReplica | undefined)?.member;
  }

  get ownership(): Ownership | undefined {
    return this.running?.replica.store.shard.ownership;
  }

  get isInCluster(): boolean {
    return this.host.service?.supervisor.members.processes.has(this.shard) === true;
  }

  /** The identity in the directory; undefined unless it belongs to a cluster. */
  get identity(): Identity | undefined {
    const text = this.host.machine.disk.peek(`${this.directory}/identity.json`)?.toString("latin1") ?? "";
    // A full disk may leave a damaged copy beside the valid one.
    for (const copy of text.match(/\{\n {2}"format".*?\n\}\n/gs)?.reverse() ?? [])
      try {
        const identity: Identity = JSON.parse(copy);
        return identity.isUnbound ? undefined : identity;
      } catch {}
    return undefined;
  }
}

/** Presents a host as a machine whose only process is that of one member. */
class MemberMachine {
  readonly id: string;
  readonly #node: HostedNode;

  constructor(node: HostedNode) {
    this.id = node.id;
    this.#node = node;
  }

  get process(): HostProcess | undefined {
    return this.#node.host.childOf(this.#node.shard)?.process;
  }

  get isUp(): boolean {
    return this.process !== undefined;
  }

  get resumedMs(): number {
    return this.#node.host.machine.resumedMs;
  }
}
