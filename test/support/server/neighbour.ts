import assert from "node:assert/strict";
import { RawClient } from "./raw-client.ts";

/**
 * A well-behaved client that sends commands continuously, to check that it gets correct replies
 * whatever other clients do.
 */
export class Neighbour {
  /** The number of commands that got the expected reply. */
  answered = 0;
  readonly #client: RawClient;
  readonly #key: string;
  readonly #work: Promise<void>;
  #isWorking = true;
  #onAnswer: () => void = () => {};

  private constructor(client: RawClient, key: string) {
    this.#client = client;
    this.#key = key;
    this.#work = this.#loop();
    // A failure is reported later, by `answeredAgain` or `moveOut`.
    this.#work.catch(() => {});
  }

  static async moveIn(port: number, key: string = "neighbour"): Promise<Neighbour> {
    return new Neighbour(await RawClient.connect(port), key);
  }

  /** Resolves after `times` more replies. */
  async answeredAgain(times: number): Promise<void> {
    const wanted = this.answered + times;
    while (this.answered < wanted) {
      const answer = new Promise<void>((resolve) => {
        this.#onAnswer = resolve;
      });
      await Promise.race([this.#work, answer]);
    }
  }

  /** Stops the client. Throws if any reply was wrong. */
  async moveOut(): Promise<void> {
    this.#isWorking = false;
    await this.#work;
    this.#client[Symbol.dispose]();
  }

  async #loop(): Promise<void> {
    for (let turn = 0; this.#isWorking; turn++) {
      const isWrite = turn % 2 === 0;
      const value = String(turn - (turn % 2));
      const reply = await (isWrite
        ? this.#client.call("SET", this.#key, value)
        : this.#client.call("GET", this.#key));
      assert.equal(reply, isWrite ? "OK" : value, "the neighbour noticed something");
      this.answered++;
      this.#onAnswer();
    }
  }
}
