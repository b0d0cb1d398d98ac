/** The first seed of a randomized test. `npm run search` varies it; every other run uses the same one. */
export const firstSeed: number = Number(process.env.KVORUM_TESTS_SEED ?? 1);
