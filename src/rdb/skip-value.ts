import { type RdbInput, readLength, type Steps } from "./input.ts";

/** Skips Valkey's record of a slot migration: the name of the job, and its ranges of slots. */
export function* skipSlotImport(input: RdbInput): Steps {
  yield* skipTexts(input, 1);
  yield* skipLengths(input, 2 * (yield* readLength(input)));
}

/**
 * Skips an array of Redis 8.8: the element count, an optional insert position, and for each element its index,
 * a tag and the value. Tags 1 and 2 mark 8-byte numbers, 0 and 3 strings.
 */
export function* skipArray(input: RdbInput): Steps {
  const count = yield* readLength(input);
  if ((yield* readLength(input)) !== 0) yield* skipLengths(input, 1);
  for (let i = 0; i < count; i++) {
    yield* skipLengths(input, 1);
    const tag = yield* readLength(input);
    if (tag > 3) input.refuse(`an array element with the unknown tag ${tag}`);
    yield* tag === 1 || tag === 2 ? skipBytes(input, 8) : skipTexts(input, 1);
  }
}

/**
 * Skips the state of XADD IDMP at the end of a stream: two settings, the idempotent IDs of each producer with
 * their entry IDs, and two counters.
 */
export function* skipIdempotentIds(input: RdbInput): Steps {
  yield* skipLengths(input, 2);
  for (let producers = yield* readLength(input); producers > 0; producers--) {
    yield* skipTexts(input, 1);
    for (let ids = yield* readLength(input); ids > 0; ids--) {
      yield* skipTexts(input, 1);
      yield* skipLengths(input, 2);
    }
  }
  yield* skipLengths(input, 2);
}

export function* skipTexts(input: RdbInput, count: number): Steps {
  for (let i = 0; i < count; i++) {
    while (!input.hasTexts(1)) yield;
    input.skipText();
  }
}

function* skipLengths(input: RdbInput, count: number): Steps {
  for (let i = 0; i < count; i++) yield* readLength(input);
}

export function* skipBytes(input: RdbInput, count: number): Steps {
  while (!input.hasBytes(count)) yield;
  input.at += count;
}
