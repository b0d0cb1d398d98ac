import { test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { decoders, spoiled } from "./decoders.ts";

/**
 * Feeds corrupted bytes to each decoder of external input. The input is the same in each run, unless
 * KVORUM_FRESH_SEED from .ci/run or these variables are set:
 *
 *     KVORUM_FUZZ_MINUTES=10 KVORUM_FUZZ_SEED=1000000 npm test -- test/fuzz
 */
const minutes = Number(process.env.KVORUM_FUZZ_MINUTES ?? 0);
const firstSeed = Number(process.env.KVORUM_FUZZ_SEED ?? process.env.KVORUM_FRESH_SEED ?? 1);
const inputs = 20_000;

for (const [name, decoder] of Object.entries(decoders)) {
  test(`corrupted ${name} are accepted or rejected, however they are split`, async (context) => {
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
