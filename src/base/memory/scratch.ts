import { clearViewCache } from "../words.ts";

/** A reusable object that points into a buffer. */
export interface Scratch {
  /** Drops the reference to its buffer if that is longer than `bytesMax`. */
  releaseAbove(bytesMax: number): void;
}

/**
 * The objects that modules create while they are loaded. All engines of a process share them, so none has state
 * that outlasts an event loop callback. Each could keep a large request or deleted value alive until its next use.
 */
const shared: Scratch[] = [];
/** Several times the real number. It bounds the list in a program that loads only parts of the engine. */
const sharedMax = 8_192;
let areModulesLoaded = false;
/** Smaller buffers include those that the objects own. */
const retainedBytesMax = 262_144;

/** Called by the constructor of each class that modules use for scratch objects. */
export function trackIfShared(object: Scratch): void {
  if (!areModulesLoaded && shared.length < sharedMax) shared.push(object);
}

/** Called when the engine's modules are loaded. Later objects belong to an engine or to a running command. */
export function endScratchTracking(): void {
  areModulesLoaded = true;
}

/** Makes the buffers of earlier commands collectable. Must not be called during a command. */
export function releaseScratch(): void {
  for (const object of shared) object.releaseAbove(retainedBytesMax);
  clearViewCache();
}
