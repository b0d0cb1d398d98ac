import assert from "node:assert/strict";
import {
  type Change,
  CONFIGURATION,
  type Config,
  type Configuration,
  defaultConfig,
  type Entry,
  emptyConfiguration,
  encodeConfiguration,
  type HardState,
  type LogIndex,
  type Message,
  type NodeId,
  RawNode,
  type ReadToken,
  type Ready,
  type Refusal,
  type Term,
} from "../../../src/raft/index.ts";
import { Member } from "./member.ts";
import { MemoryDisk } from "./memory-disk.ts";

const COMMANDS = 1;

/**
 * A heartbeat every 2 ticks. The election timeout is 10 ticks for the first member, 11 for the next, and so
 * on.
 */
const quickConfig: Omit<Config, "id" | "boot" | "random"> = {
  ...defaultConfig,
  heartbeatTicks: 2,
  electionTicksMin: 10,
  electionTicksMax: 20,
  checkQuorumTicks: 8,
  refusedTicksMax: 3,
};

/** The initial state of a test cluster. */
export interface Scene {
  /** The number of voters, named n1, n2 and so on. */
  readonly voters: number;
  /** The number of learners, numbered after the voters. */
  readonly learners?: number;
  /** The number of running nodes with an empty configuration, numbered after the learners. */
  readonly nonMembers?: number;
  /** The initial log of each member, as the terms of its entries from index 1 on. */
  readonly logs?: Readonly<Record<NodeId, readonly Term[]>>;
  /** The initial term and vote of each member. The default is the term of its last entry, and no vote. */
  readonly hardStates?: Readonly<Record<NodeId, HardState>>;
  readonly config?: Partial<Config>;
  /** Returns the settings that differ between members. */
  readonly configOf?: (id: NodeId) => Partial<Config>;
  /** Called with every `Ready` of every member. */
  readonly onReady?: (id: NodeId, ready: Ready) => void;
}

export interface Answered {
  readonly id: NodeId;
  readonly token: ReadToken;
  readonly index: LogIndex;
}

/**
 * An in-memory cluster for scripted tests. Its members (member.ts) share one FIFO queue of messages. No
 * message is delivered and no tick passes unless the test says so. Disk writes finish immediately unless the
 * test delays them.
 */
export class Cluster {
  /** The messages in flight, in the order in which they were sent. */
  network: Message[] = [];
  readonly reads: Answered[] = [];
  readonly failedReads: { readonly id: NodeId; readonly token: ReadToken }[] = [];
  /** The payloads that each member has applied since it last started. */
  readonly applied: Map<NodeId, string[]> = new Map();
  /** The directed links that drop all messages, such as "n1 n2". */
  readonly cuts: Set<string> = new Set();
  /** Called for each message that is delivered or lost. */
  onMessage: (message: Message, fate: "delivered" | "lost") => void = () => {};
  readonly #members: Map<NodeId, Member> = new Map();

  constructor(scene: Scene) {
    const { voters, learners = 0, nonMembers = 0 } = scene;
    const configuration = membersNamed(voters, learners);
    for (const { id } of configuration.members) this.#add(id, configuration, scene);
    for (let i = 1; i <= nonMembers; i++) this.#add(`n${voters + learners + i}`, emptyConfiguration, scene);
  }

  #add(
    id: NodeId,
    configuration: Configuration,
    { logs, hardStates, config, configOf, onReady }: Scene,
  ): void {
    const disk = new MemoryDisk(configuration);
    const terms = logs?.[id] ?? [];
    disk.plant(
      terms.map((term, i) => entry(i + 1, term)),
      terms.at(-1) ?? 0,
    );
    disk.hardState = hardStates?.[id] ?? disk.hardState;
    const place = this.#members.size;
    const random = (below: number) => Math.min(place, below - 1);
    this.applied.set(id, []);
    const member = new Member(
      { RawNode },
      { ...quickConfig, random, ...config, ...configOf?.(id), id },
      disk,
      {
        ready: (_, ready) => {
          this.network.push(...ready.messages);
          for (const { token, index } of ready.reads) this.reads.push({ id, token, index });
          for (const token of ready.failedReads) this.failedReads.push({ id, token });
          onReady?.(id, ready);
        },
        written: () => {},
        applied: (_, { kind, payload }) => {
          if (kind === COMMANDS) this.applied.get(id)!.push(payload.toString());
        },
        restored: () => {},
      },
    );
    this.#members.set(id, member);
  }

  get ids(): NodeId[] {
    return [...this.#members.keys()];
  }

  member(id: NodeId): Member {
    const member = this.#members.get(id);
    assert.ok(member !== undefined, `there is a member ${id}`);
    return member;
  }

  node(id: NodeId): RawNode {
    return this.member(id).node;
  }

  /** The IDs of all members that consider themselves leader, highest term first. */
  get leaders(): NodeId[] {
    const running = [...this.#members.values()].filter(({ isDown }) => !isDown);
    const leading = running.filter(({ node }) => node.role === "leader");
    return leading.sort((a, b) => b.node.term - a.node.term).map(({ id }) => id);
  }

  /** The terms of the entries that a member has on its disk. */
  log(id: NodeId): Term[] {
    return this.member(id).disk.all.map(({ term }) => term);
  }

  // Operations on one member

  /** Calls `act` on a member's Raft node, and then processes its output. */
  act<T>(id: NodeId, act: (node: RawNode) => T): T {
    const member = this.member(id);
    const result = act(member.node);
    member.turn();
    return result;
  }

  /** Ticks one member, without delivering messages. */
  tick(id: NodeId, ticks = 1): void {
    for (let i = 0; i < ticks; i++) this.act(id, (node) => node.tick());
  }

  propose(id: NodeId, text: string): LogIndex | Refusal {
    return this.act(id, (node) => node.propose(COMMANDS, Buffer.from(text)));
  }

  change(id: NodeId, change: Change): LogIndex | Refusal {
    return this.act(id, (node) => node.proposeChange(change));
  }

  read(id: NodeId, token: ReadToken): void {
    this.act(id, (node) => node.readIndex(token));
  }

  crash(id: NodeId): void {
    const member = this.member(id);
    member.stop();
    member.disk.crash(0, { hardState: false, snapshot: false, entries: 0 });
  }

  start(id: NodeId): void {
    this.applied.set(id, []);
    this.member(id).start();
  }

  // Messages

  /** Delivers a message, and returns the receiver's responses instead of queueing them. */
  hand(message: Message): Message[] {
    const before = this.network.length;
    this.act(message.to, (node) => node.step(message));
    return this.network.splice(before);
  }

  /** Delivers the messages in flight that match `isWanted`. The responses stay in the queue. */
  deliver(isWanted: (message: Message) => boolean = () => true): void {
    const wanted = this.network.filter(isWanted);
    this.network = this.network.filter((message) => !isWanted(message));
    for (const message of wanted) this.#deliver(message);
  }

  /** Drops the messages in flight that match `isLost`. */
  lose(isLost: (message: Message) => boolean = () => true): void {
    for (const message of this.network.filter(isLost)) this.onMessage(message, "lost");
    this.network = this.network.filter((message) => !isLost(message));
  }

  /** Delivers messages until none is in flight. */
  settle(): void {
    for (let i = 0; this.network.length > 0; i++) {
      assert.ok(i < 10_000, "the members come to rest");
      this.#deliver(this.network.shift()!);
    }
  }

  #deliver(message: Message): void {
    const target = this.member(message.to);
    const isLost = target.isDown || this.cuts.has(`${message.from} ${message.to}`);
    this.onMessage(message, isLost ? "lost" : "delivered");
    if (!isLost) this.act(message.to, (node) => node.step(message));
    if (message.type === "installSnapshot" && !this.member(message.from).isDown)
      this.act(message.from, (node) => node.reportSnapshot(message.to, !isLost));
  }

  /** Cuts the links between `some` and `others` in both directions. */
  cut(some: readonly NodeId[], others: readonly NodeId[]): void {
    for (const one of some)
      for (const other of others) this.cuts.add(`${one} ${other}`).add(`${other} ${one}`);
  }

  isolate(id: NodeId): void {
    this.cut(
      [id],
      this.ids.filter((other) => other !== id),
    );
  }

  heal(): void {
    this.cuts.clear();
  }

  // Operations on the whole cluster

  /** Ticks all running members `ticks` times, and delivers all messages after each tick. */
  run(ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      for (const [id, { isDown }] of this.#members) if (!isDown) this.tick(id);
      this.settle();
    }
  }

  /** Runs the cluster until `isDone` returns true. Fails after `ticksMax` ticks. */
  runUntil(isDone: () => boolean, ticksMax = 200): void {
    for (let i = 0; i < ticksMax && !isDone(); i++) this.run(1);
    assert.ok(isDone(), `it comes about within ${ticksMax} ticks`);
  }

  /**
   * Makes a member campaign and asserts that it wins. No ticks pass, so no heartbeats make the others stick
   * to a leader.
   */
  elect(id: NodeId): void {
    this.act(id, (node) => node.campaign());
    this.settle();
    assert.equal(this.node(id).role, "leader", `${id} is elected`);
  }
}

/** Creates the entry that a `Scene`'s initial log has at this index and term. */
export function entry(index: LogIndex, term: Term, text = `${index}/${term}`): Entry {
  return { index, term, kind: COMMANDS, payload: Buffer.from(text) };
}

export function configurationEntry(index: LogIndex, term: Term, configuration: Configuration): Entry {
  return { index, term, kind: CONFIGURATION, payload: encodeConfiguration(configuration) };
}

/** Creates a configuration of members named n1, n2 and so on: first voters, then learners. */
export function membersNamed(voters: number, learners = 0): Configuration {
  const members = Array.from({ length: voters + learners }, (_, i) => ({
    id: `n${i + 1}`,
    isVoter: i < voters,
    about: "",
  }));
  return { members };
}
