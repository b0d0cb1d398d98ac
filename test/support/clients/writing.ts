import { until } from "../until.ts";
/**
 * How a client connects: to one member, to all members as Redis Cluster nodes, or to their Sentinel ports.
 */
export type Mode = "plain" | "cluster" | "sentinel";

/** A common interface over client libraries, whether cluster-aware or not. */
export interface Connection {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
  close(): void;
  /**
   * The errors that the library is expected to raise when a leader dies. Such a write is retried. If
   * undefined, no error is expected.
   */
  readonly mayFail?: RegExp;
}

export interface WritingClient extends Connection {
  readonly name: string;
}

const pauseMs = 10;

/**
 * Writes keys one after the other, as an application would, and records the acknowledged writes and the
 * highest latency. It starts immediately and runs until `stop`.
 */
export class Writing {
  readonly client: WritingClient;
  acknowledged = 0;
  /** The unexpected errors. */
  readonly errors: string[] = [];
  /** The number of expected errors, which match `mayFail`. */
  failures = 0;
  longestMs = 0;
  readonly #run: Promise<void>;
  #isOver = false;

  constructor(client: WritingClient) {
    this.client = client;
    this.#run = this.#write();
  }

  /** Resolves after `count` more writes are acknowledged. */
  async progresses(count: number): Promise<void> {
    const goal = this.acknowledged + count;
    await until(() => this.acknowledged >= goal || this.#isOver || this.errors.length > 0, 10);
  }

  /** Stops writing, and returns the keys of acknowledged writes that were lost. */
  async stop(): Promise<string[]> {
    this.#isOver = true;
    await this.#run;
    const lost: string[] = [];
    for (let i = 0; i < this.acknowledged; i++) {
      const key = this.#key(i);
      if ((await this.client.get(key)) !== String(i)) lost.push(key);
    }
    return lost;
  }

  /** Stops without waiting for a write that may never be acknowledged. */
  abandon(): void {
    this.#isOver = true;
  }

  async #write(): Promise<void> {
    while (!this.#isOver && this.errors.length === 0) {
      const since = performance.now();
      if (!(await this.#acknowledges(this.acknowledged))) break;
      this.longestMs = Math.max(this.longestMs, performance.now() - since);
      this.acknowledged++;
      await pause();
    }
  }

  async #acknowledges(number: number): Promise<boolean> {
    while (!this.#isOver) {
      try {
        await this.client.set(this.#key(number), String(number));
        return true;
      } catch (error) {
        const text = error instanceof Error ? `${error.constructor.name} ${error.message}` : String(error);
        if (this.client.mayFail?.test(text) !== true) {
          this.errors.push(text);
          return false;
        }
        this.failures++;
        await pause();
      }
    }
    return false;
  }

  #key(number: number): string {
    return `${this.client.name}:${number}`;
  }
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, pauseMs));
}
