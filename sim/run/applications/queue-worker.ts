import { KvClientError } from "../../../src/client/errors.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import type { ElementChecker } from "../../checkers/applications/elements.ts";
import type { ProgramParts } from "../programs/program.ts";
import { Application } from "./application.ts";

/** A list and a sorted set from which elements are popped, and a list to which some of them are moved. */
export const jobsKey = "jobs";
export const rankedKey = "ranked";
export const takenKey = "taken";
/** A key that always stays empty. */
const emptyKey = "never";

/** Adds jobs for other workers, and blocks for theirs. */
export class QueueWorker extends Application {
  readonly #elements: ElementChecker;
  #added = 0;

  constructor(parts: ProgramParts, elements: ElementChecker) {
    super(parts);
    this.#elements = elements;
  }

  protected async work(): Promise<void> {
    const { random } = this;
    // Pops are more frequent than additions, so that workers have to block.
    if (random.chance(0.3)) await this.#add();
    else await this.#take();
    await this.pause(random.below(300));
  }

  async #add(): Promise<void> {
    const { random } = this;
    const elements = Array.from({ length: random.pick([1, 1, 3]) }, () => `${this.name}.${++this.#added}`);
    const ranked = elements.flatMap((element) => [random.below(100), element]);
    const words = random.pick([
      ["RPUSH", jobsKey, ...elements],
      ["LPUSH", jobsKey, ...elements],
      ["ZADD", rankedKey, ...ranked],
      ["EVAL", pushing, 1, jobsKey, ...elements],
    ]);
    await this.write(...words);
    for (const element of elements) this.#elements.added(element);
  }

  async #take(): Promise<void> {
    const { random } = this;
    const waitMs = random.pick([100, 500, 2_000]);
    const seconds = waitMs / 1_000;
    const words = random.pick([
      ["BLPOP", jobsKey, emptyKey, seconds],
      ["BRPOP", emptyKey, jobsKey, seconds],
      ["BLMPOP", seconds, 1, jobsKey, "LEFT"],
      ["BLMOVE", jobsKey, takenKey, "LEFT", "RIGHT", seconds],
      ["BZPOPMIN", rankedKey, seconds],
      ["BZMPOP", seconds, 1, rankedKey, "MIN"],
    ]);
    try {
      const reply = random.chance(0.7)
        ? await this.calls.ask(words, waitMs)
        : await this.calls.once(words, waitMs);
      if (reply !== null) this.#elements.taken(elementOf(reply), this.name);
    } catch (error) {
      if (!(error instanceof KvClientError) || error.applied !== "no") this.#elements.asked();
      throw error;
    }
  }
}

const pushing = "for _, element in ipairs(ARGV) do redis.call('RPUSH', KEYS[1], element) end return #ARGV";

/**
 * Extracts the element from a reply: BLMOVE returns it alone, others as [key, element], [key, element,
 * score], [key, [element]] or [key, [[element, score]]].
 */
function elementOf(reply: Reply): string {
  let element = reply;
  if (Array.isArray(element)) element = element[1]!;
  while (Array.isArray(element)) element = element[0]!;
  return String(element);
}
