import { allocations } from "../memory/allocations.ts";
import { selectMemory } from "./simd.ts";

/** The exports of a module of kernels: its functions, and the constants that describe its memory. */
export interface KernelSource {
  /** The size of the memory, in WebAssembly pages of 64 KiB. */
  readonly memoryPages: number;
}

type Kernel = (...parameters: number[]) => unknown;

/** The functions of a module with their memory. All engines of a thread share it, so nothing in it survives a `yield`. */
export type Kernels<Source> = {
  readonly [Name in keyof Source as Source[Name] extends Kernel ? Name : never]: Source[Name];
} & {
  readonly memory: Buffer;
  /** Whether the functions run as WebAssembly. */
  readonly isCompiled: boolean;
};

declare const WebAssembly: {
  readonly Memory: new (pages: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer };
  readonly Module: new (binary: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: object };
};

const wasmPageBytes = 65_536;

/**
 * Returns a function that loads a module on its first call: the binary `wasm`, in base64, or else its source. It never
 * throws.
 */
export function lazyKernels<Source extends KernelSource>(
  source: Source,
  wasm: string,
): () => Kernels<Source> {
  let kernels: Kernels<Source> | undefined;
  return () => (kernels ??= load(source, wasm));
}

function load<Source extends KernelSource>(source: Source, wasm: string): Kernels<Source> {
  try {
    // V8 reserves up to 10 GiB of address space for each memory, which the data may need.
    return allocations.isAddressSpaceLimited?.() ? plainKernels(source) : wasmKernels(source, wasm);
  } catch {
    return plainKernels(source);
  }
}

/** Loads the binary. Throws if WebAssembly is disabled, the CPU lacks SIMD, or the memory is refused. */
export function wasmKernels<Source extends KernelSource>(source: Source, wasm: string): Kernels<Source> {
  const memory = new WebAssembly.Memory({ initial: source.memoryPages, maximum: source.memoryPages });
  const compiled = new WebAssembly.Module(Buffer.from(wasm, "base64"));
  const { exports } = new WebAssembly.Instance(compiled, { env: { memory } });
  return { ...exports, memory: Buffer.from(memory.buffer), isCompiled: true } as Kernels<Source>;
}

/** Runs the source as JavaScript. */
export function plainKernels<Source extends KernelSource>(source: Source): Kernels<Source> {
  const memory = Buffer.alloc(source.memoryPages * wasmPageBytes);
  const view = new DataView(memory.buffer);
  const kernels: Record<string, Kernel | Buffer | boolean> = { memory, isCompiled: false };
  for (const [name, kernel] of Object.entries(source))
    if (typeof kernel === "function")
      kernels[name] = (...parameters) => {
        selectMemory(view);
        return kernel(...parameters);
      };
  return kernels as Kernels<Source>;
}
