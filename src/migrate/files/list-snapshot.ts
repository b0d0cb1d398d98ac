import { KvorumError } from "../../base/errors.ts";
import type { SendCommand } from "../cluster-keys.ts";
import { Fingerprint } from "../fingerprint.ts";
import { isTooLarge } from "../pages.ts";
import { readList, textsOf, tooLarge } from "../read-value.ts";
import type { SpooledValue } from "./spooled-value.ts";

/**
 * The maximum number of elements read with one LRANGE. Each one takes about 200 bytes of memory in addition
 * to its data.
 */
const replyElementsMax = 2_000_000;
/** The number of elements written to the temporary file at a time. */
const pageElements = 10_000;

/**
 * Reads a consistent snapshot of a large list while clients may be pushing and popping. A single LRANGE is
 * atomic. A list that is too long for one reply is read twice in pages instead; rejects with `KvorumError` if
 * the two reads differ.
 */
export async function readListSnapshot(ask: SendCommand, key: Buffer, value: SpooledValue): Promise<void> {
  const isHuge = Number(await ask(["LLEN", key])) > replyElementsMax;
  const whole = isHuge ? tooLarge : await ask(["LRANGE", key, 0, -1]);
  if (isTooLarge(whole)) return readTwice(ask, key, value);
  value.begin("list");
  for (const [i, text] of textsOf(whole).entries()) {
    value.item(text, 0, text.length);
    if (i % pageElements === 0) await value.flush();
  }
}

async function readTwice(ask: SendCommand, key: Buffer, value: SpooledValue): Promise<void> {
  const [first, second] = [new Fingerprint(), new Fingerprint()];
  await readList(ask, key, value, () => value.flush());
  await readList(ask, key, second, async () => {});
  await value.replayElements(first, async () => {});
  if (first.text === second.text) return;
  throw new KvorumError(
    "ERR",
    "the list is too long for one reply, and changed while it was read: stop its writers, or export a restored backup",
  );
}
