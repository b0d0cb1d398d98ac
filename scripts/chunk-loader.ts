type Load = (specifier: string) => object;

/** Evaluates a chunk of the bundled program, and returns its exports. */
export type ChunkFunction = (
  load: Load,
  loadLater: (specifier: string) => Promise<object>,
  dirname: string,
) => object;

/** The position of a chunk in the bundle: among the chunks, in bytes, and in lines. */
export interface ChunkPlace {
  readonly index: number;
  readonly start: number;
  readonly end: number;
  readonly lineOffset: number;
}

export type RangeReader = (start: number, end: number) => Buffer;

/** Runs the chunk `entry`. Each chunk is compiled and evaluated when it is first imported. `require` loads the rest. */
export function runChunks(
  entry: string,
  compile: (specifier: string) => ChunkFunction,
  require: Load,
  dirname: string,
): void {
  const evaluated = new Map<string, object>();
  load(entry);

  function load(specifier: string): object {
    if (!isChunk(specifier)) return require(specifier);
    return evaluated.getOrInsertComputed(specifier, () => compile(specifier)(load, loadLater, dirname));
  }

  async function loadLater(specifier: string): Promise<object> {
    const loaded = load(specifier);
    return isChunk(specifier) ? loaded : Object.create(loaded, { default: { value: loaded } });
  }
}

function isChunk(specifier: string): boolean {
  return specifier.startsWith("./");
}
