/**
 * Returns the number of seeds, rounds or seconds for a randomized test: `long` in `npm run test:long`, and
 * otherwise `usual`, which keeps CI short.
 */
export function testSize<T>(usual: T, long: T): T {
  return process.env.KVORUM_TESTS_LONG === "1" ? long : usual;
}
