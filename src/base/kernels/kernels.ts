import { allocations } from "../memory/allocations.ts";

/** Functions that scan a scratch memory, implemented in WebAssembly, with a fallback. */
export interface KernelModule<Functions> {
  /** The WebAssembly binary in base64. It imports `env.memory`, and exports the functions. */
  readonly wasm: string;
  /** The size of the memory, in WebAssembly pages of 64 KiB. */
  readonly pages: number;
  /** Creates the TypeScript version, which is the specification and the fallback. */
  plain(memory: Buffer): Functions;
}

/** The functions of a module with their memory. All engines of a thread share it, so nothing in it survives a `yield`. */
export type Kernels<Functions> = Functions & { readonly memory: Buffer };

declare const WebAssembly: {
  readonly Memory: new (pages: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer };
  readonly Module: new (binary: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: object };
};

const wasmPageBytes = 65_536;

/** Returns a function that loads the fastest available version of a module on its first call. It never throws. */
export function lazyKernels<Functions>(module: KernelModule<Functions>): () => Kernels<Functions> {
  let kernels: Kernels<Functions> | undefined;
  return () => (kernels ??= load(module));
}

function load<Functions>(module: KernelModule<Functions>): Kernels<Functions> {
  try {
    // V8 reserves up to 10 GiB of address space for each memory, which the data may need.
    return allocations.isAddressSpaceLimited?.() ? plainKernels(module) : wasmKernels(module);
  } catch {
    return plainKernels(module);
  }
}

/** Loads the WebAssembly version. Throws if WebAssembly is disabled, the CPU lacks SIMD, or the memory is refused. */
export function wasmKernels<Functions>({ wasm, pages }: KernelModule<Functions>): Kernels<Functions> {
  const memory = new WebAssembly.Memory({ initial: pages, maximum: pages });
  const compiled = new WebAssembly.Module(Buffer.from(wasm, "base64"));
  const { exports } = new WebAssembly.Instance(compiled, { env: { memory } });
  return { ...(exports as Functions), memory: Buffer.from(memory.buffer) };
}

/** Loads the TypeScript version. */
export function plainKernels<Functions>({ plain, pages }: KernelModule<Functions>): Kernels<Functions> {
  const memory = Buffer.alloc(pages * wasmPageBytes);
  return { ...plain(memory), memory };
}
