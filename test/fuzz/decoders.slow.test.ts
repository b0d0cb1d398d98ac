import { test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { decoders, spoiled } from "./decoders.ts";

/**
 * Bytes that somebody spoiled, for each decoder of what comes from outside. The same in each run, unless KVORUM_FRESH_SEED of
 * .ci/run or these variables say otherwise:
 *
 *     KVORUM_FUZZ_MINUTES=10 KVORUM_FUZZ_SEED=1000000 npm test -- test/fuzz
 */
const minutes = Number(process.env.KVORUM_FUZZ_MINUTES ?? 0);
const firstSeed = Number(process.env.KVORUM_FUZZ_SEED ?? process.env.KVORUM_FRESH_SEED ?? 1);
const inputs = 20_000;

for (const [name, decoder] of Object.entries(decoders)) {
  test(`spoiled ${name} are taken or refused, however they are split`, async (context) => {
    const endMs = performance.now() + (minutes * 60_000) / Object.keys(decoders).length;
    let seed = firstSeed;
    for (; minutes > 0 ? performance.now() < endMs : seed < firstSeed + inputs / decoder.share; seed++) {
      const random = new Prng(seed);
      const bytes = spoiled(decoder, random);
      try {
        await decoder.read(bytes, random);
      } catch (error) {
        throw new Error(`KVORUM_FUZZ_SEED=${seed} shows it: ${bytes.toString("hex", 0, 500)}`, {
          cause: error,
        });
      }
    }
    context.diagnostic(`${seed - firstSeed} inputs`);
  });
}
