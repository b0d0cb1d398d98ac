import { Arena } from "../../../src/engine/storage/memory/arena.ts";
import { pageBytes } from "../../../src/engine/storage/memory/pages.ts";
import { firstWord } from "../../../src/engine/storage/memory/record.ts";
import { newPagePool } from "./page-pool.ts";

/** Allocates a slot and overwrites its mark of a free slot, as a record does. */
export function occupy(arena: Arena, bytes: number): number {
  const handle = arena.allocate(bytes);
  arena.words[handle >>> 17]![firstWord(handle)] = 0;
  return handle;
}

/**
 * Fills a new page for each number in `live`, and then frees all but that many slots of it. Returns the handles that
 * remain in each page. The last page that has free slots is filled next.
 */
export function addPages(arena: Arena, slotBytes: number, live: readonly number[]): number[][] {
  const pages = live.map(() => Array.from({ length: pageBytes / slotBytes }, () => occupy(arena, slotBytes)));
  for (const [i, page] of pages.entries()) for (const handle of page.splice(live[i]!)) arena.free(handle);
  return pages;
}

export function newArena(): Arena {
  return new Arena(newPagePool());
}
