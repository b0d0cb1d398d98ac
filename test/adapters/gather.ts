/** Collects all values of an iterator. Node.js 20 has no Array.fromAsync. */
export async function gather<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
