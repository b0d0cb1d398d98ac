import assert from "node:assert/strict";
import {
  CONFIGURATION,
  type Config,
  type Configuration,
  decodeConfiguration,
  type Entry,
  type LogIndex,
  type NodeId,
  type RawNode,
  type Ready,
  type Write,
} from "../../../src/raft/index.ts";
import type { MemoryDisk } from "./memory-disk.ts";

/** The Raft core under test: the real one, or a copy with an injected bug. */
export interface Core {
  readonly RawNode: typeof RawNode;
}

/** An observer of a member's events. */
export interface Witness {
  ready(member: Member, ready: Ready): void;
  written(member: Member, write: Write): void;
  applied(member: Member, entry: Entry): void;
  restored(member: Member, index: LogIndex): void;
}

/**
 * A Raft node with its disk and state machine. It runs the host loop described in src/raft/README.md, without
 * a network.
 */
export class Member {
  readonly id: NodeId;
  readonly disk: MemoryDisk;
  node: RawNode;
  isDown = false;
  /** If true, writes stay pending until `finishWrite`. */
  isDiskSlow = false;
  /** If true, loads of log entries stay pending until `finishLoads`. */
  isLoadSlow = false;
  appliedIndex: LogIndex = 0;
  /** The configuration at `appliedIndex`, which a snapshot must include. */
  appliedConfiguration: Configuration;
  readonly #core: Core;
  readonly #config: Omit<Config, "boot">;
  readonly #witness: Witness;
  readonly #loads: NodeId[] = [];
  #boot = 1;

  constructor(core: Core, config: Omit<Config, "boot">, disk: MemoryDisk, witness: Witness) {
    this.#core = core;
    this.#config = config;
    this.#witness = witness;
    this.id = config.id;
    this.disk = disk;
    this.node = this.#start();
    this.appliedIndex = disk.snapshot.index;
    this.appliedConfiguration = disk.snapshot.configuration;
  }

  /** Processes every `Ready` that the node has. */
  turn(): void {
    for (let ready = this.node.ready(); ready !== undefined; ready = this.node.ready()) this.#execute(ready);
  }

  finishWrite(): boolean {
    const write = this.disk.finishOne();
    if (write === undefined) return false;
    if (write.snapshot !== undefined) this.#restored();
    this.#witness.written(this, write);
    this.node.persisted(write);
    this.turn();
    return true;
  }

  finishLoads(): void {
    this.disk.inMemoryFrom = 0;
    for (const id of this.#loads.splice(0)) this.node.loaded(id);
    this.turn();
  }

  /**
   * Stops the process. The disk keeps its finished writes; the caller decides what a crash leaves of the
   * pending ones.
   */
  stop(): void {
    this.isDown = true;
    this.#loads.length = 0;
  }

  start(): void {
    assert.ok(this.isDown);
    this.isDown = false;
    this.#boot++;
    this.appliedIndex = this.disk.snapshot.index;
    this.appliedConfiguration = this.disk.snapshot.configuration;
    this.node = this.#start();
    this.turn();
  }

  compact(firstIndex: LogIndex): void {
    const index = this.appliedIndex;
    const term = this.disk.termOf(index);
    assert.ok(term !== undefined);
    this.disk.compact({ index, term, configuration: this.appliedConfiguration }, firstIndex);
  }

  #start(): RawNode {
    return new this.#core.RawNode({ ...this.#config, boot: this.#boot }, this.disk.restored());
  }

  #execute(ready: Ready): void {
    if (ready.write !== undefined) this.disk.pending.push(ready.write);
    this.#witness.ready(this, ready);
    for (const { to, from } of ready.loads) {
      this.#loads.push(to);
      assert.ok(from >= this.disk.firstIndex);
    }
    if (!this.isLoadSlow && ready.loads.length > 0) this.finishLoads();
    this.#apply(ready.applyIndex);
    while (!this.isDiskSlow && this.finishWrite());
  }

  #apply(index: LogIndex): void {
    while (this.appliedIndex < index) {
      const entry = this.disk.at(this.appliedIndex + 1);
      assert.ok(entry !== undefined, `${this.id} was asked to apply ${index} but does not have it`);
      this.appliedIndex = entry.index;
      if (entry.kind === CONFIGURATION) this.appliedConfiguration = decodeConfiguration(entry.payload);
      this.#witness.applied(this, entry);
    }
  }

  #restored(): void {
    const { index, configuration } = this.disk.snapshot;
    this.appliedIndex = index;
    this.appliedConfiguration = configuration;
    this.#witness.restored(this, index);
  }
}
