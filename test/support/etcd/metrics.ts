/** Reads /metrics from HOST:PORT. Maps each series, with its labels as printed, to its value. */
export async function scrape(endpoint: string): Promise<ReadonlyMap<string, number>> {
  const text = await (await fetch(`http://${endpoint}/metrics`)).text();
  const samples = text.matchAll(/^([^#].*) (\S+)$/gm);
  return new Map([...samples].map(([, series, value]) => [series!, Number(value)]));
}
