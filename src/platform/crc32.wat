;; The kernel of crc32.ts, which explains the method and the layout of the memory.
(module
  (import "env" "memory" (memory 1 1))

  ;; Replaces memory[at + i] with its XOR with memory[i], memory[i + 89 * 16], memory[i + 117 * 16] and
  ;; memory[i + 155 * 16], for each i below `length` in ascending order. `length` is a positive multiple of 16.
  (func (export "fold") (param $at i32) (param $length i32)
    (local $i i32)
    (loop $vectors
      (v128.store (local.get $at) (v128.xor
        (v128.xor
          (v128.xor (v128.load (local.get $i)) (v128.load offset=1424 (local.get $i)))
          (v128.xor (v128.load offset=1872 (local.get $i)) (v128.load offset=2480 (local.get $i))))
        (v128.load (local.get $at))))
      (local.set $at (i32.add (local.get $at) (i32.const 16)))
      (local.set $i (i32.add (local.get $i) (i32.const 16)))
      (br_if $vectors (i32.lt_u (local.get $i) (local.get $length))))))
