import { test } from "node:test";
import { Prng } from "../../sim/prng.ts";
import { firstSeed } from "../support/seed.ts";
import { testSize } from "../support/test-size.ts";
import { decoders, spoiled } from "./decoders.ts";

/** How many corrupted inputs each decoder of external input gets, divided by its `share`. */
const inputs = testSize(20_000, 1_000_000);

for (const [name, decoder] of Object.entries(decoders)) {
  test(`corrupted ${name} are accepted or rejected, however they are split`, async () => {
    for (let seed = firstSeed; seed < firstSeed + inputs / decoder.share; seed++) {
      const random = new Prng(seed);
      const bytes = spoiled(decoder, random);
      try {
        await decoder.read(bytes, random);
      } catch (error) {
        throw new Error(`KVORUM_TESTS_SEED=${seed} shows it: ${bytes.toString("hex", 0, 500)}`, {
          cause: error,
        });
      }
    }
  });
}
