import { KvorumError } from "../../../base/errors.ts";
import type { Ask } from "../cluster-keys.ts";
import { Fingerprint } from "../fingerprint.ts";
import { isTooLarge } from "../pages.ts";
import { readList, textsOf, tooLarge } from "../read-value.ts";
import type { SpooledValue } from "./spooled-value.ts";

/** Elements of one reply, each of which takes some 200 bytes of memory here beside its own. */
const replyElementsMax = 2_000_000;
/** Elements that go into the temporary file at a time. */
const pageElements = 10_000;

/**
 * Reads a large list of a cluster as it was at one moment, while clients push and pop. One LRANGE shows such a moment. A list that is
 * too long for one reply is read in pages, twice. Rejects with KvorumError if the two readings differ.
 */
export async function readSteadyList(ask: Ask, key: Buffer, value: SpooledValue): Promise<void> {
  const isHuge = Number(await ask(["LLEN", key])) > replyElementsMax;
  const whole = isHuge ? tooLarge : await ask(["LRANGE", key, 0, -1]);
  if (isTooLarge(whole)) return readTwice(ask, key, value);
  value.begin("list");
  for (const [i, text] of textsOf(whole).entries()) {
    value.item(text, 0, text.length);
    if (i % pageElements === 0) await value.settle();
  }
}

async function readTwice(ask: Ask, key: Buffer, value: SpooledValue): Promise<void> {
  const [first, second] = [new Fingerprint(), new Fingerprint()];
  await readList(ask, key, value, () => value.settle());
  await readList(ask, key, second, async () => {});
  await value.giveElements(first, async () => {});
  if (first.text === second.text) return;
  throw new KvorumError(
    "ERR",
    "the list is too long for one reply, and changed while it was read: stop its writers, or export a restored backup",
  );
}
