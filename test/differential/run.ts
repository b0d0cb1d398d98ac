import assert from "node:assert/strict";
import { compare, type Pair } from "./compare.ts";
import { generate } from "./generator.ts";
import type { OpenPair } from "./pair.ts";
import { showConversation, showDifference } from "./show.ts";
import { type Failure, shrink } from "./shrink.ts";

/** How long a test looks for a shorter conversation that shows the same difference. */
export const shrinkMs = 20_000;

const badWeight = "-ERR One or more scores can't be converted";

/** Runs the conversation of a seed. Returns the failure if the systems differ. */
export async function runSeed(pair: Pair, seed: number): Promise<Failure | undefined> {
  const conversation = generate(seed);
  const difference = await compare(pair, conversation).catch((cause: unknown) => {
    throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
  });
  // Redis 8.8 rejects weights such as " 1" and "", which kvorum accepts. The data may differ after that.
  if (difference?.reference.includes(badWeight) && !difference.subject.includes(badWeight)) return undefined;
  return difference && { conversation, difference };
}

/** Runs the conversations of many seeds, and fails the test with an explanation at the first difference. */
export async function runSeeds(pair: OpenPair, first: number, count: number): Promise<void> {
  for (let seed = first; seed < first + count; seed++) {
    const failure = await runSeed(pair, seed);
    if (failure !== undefined) assert.fail(await explain(pair, seed, failure, shrinkMs));
  }
}

/**
 * Describes a failure for debugging: both replies, the shortest conversation that shows it, and how to
 * reproduce it.
 */
export async function explain(
  pair: OpenPair,
  seed: number,
  failure: Failure,
  budgetMs: number,
): Promise<string> {
  const { conversation, difference } = await shrink(pair, failure, budgetMs);
  return [
    ...[pair.lastWords()].filter((words) => words !== ""),
    `seed ${seed}: the replies differ`,
    showDifference(difference),
    showConversation(conversation),
    `again: npm run build && node dist/test/differential/main.js --seed ${seed} --runs 1`,
  ].join("\n");
}
