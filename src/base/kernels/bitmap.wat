;; Counts and combines bits. bitmap.ts specifies the functions and the layout of the memory:
;; the result is at offset 0, and the operand at 16384.
(module
  (import "env" "memory" (memory 1 1))

  ;; Clears 32 bytes after the operand, so that the last iteration of a loop needs no special case.
  (func $pad (param $length i32)
    (v128.store offset=16384 (local.get $length) (v128.const i64x2 0 0))
    (v128.store offset=16400 (local.get $length) (v128.const i64x2 0 0)))

  ;; On x64, the scalar population count is faster than i8x16.popcnt.
  (func (export "count") (param $length i32) (result i32)
    (local $at i32) (local $sum i64)
    (call $pad (local.get $length))
    (loop $blocks
      (local.set $sum (i64.add (local.get $sum) (i64.add
        (i64.add
          (i64.popcnt (i64.load offset=16384 (local.get $at)))
          (i64.popcnt (i64.load offset=16392 (local.get $at))))
        (i64.add
          (i64.popcnt (i64.load offset=16400 (local.get $at)))
          (i64.popcnt (i64.load offset=16408 (local.get $at)))))))
      (local.set $at (i32.add (local.get $at) (i32.const 32)))
      (br_if $blocks (i32.lt_u (local.get $at) (local.get $length))))
    (i32.wrap_i64 (local.get $sum)))

  (func (export "combine") (param $length i32) (param $differing i32) (param $common i32)
    (local $at i32) (local $a v128) (local $b v128) (local $differingMask v128) (local $commonMask v128)
    (local.set $differingMask (i32x4.splat (local.get $differing)))
    (local.set $commonMask (i32x4.splat (local.get $common)))
    (call $pad (local.get $length))
    (block $done
      (loop $vectors
        (br_if $done (i32.ge_u (local.get $at) (local.get $length)))
        (local.set $a (v128.load (local.get $at)))
        (local.set $b (v128.load offset=16384 (local.get $at)))
        (v128.store (local.get $at) (v128.or
          (v128.and (v128.xor (local.get $a) (local.get $b)) (local.get $differingMask))
          (v128.and (v128.and (local.get $a) (local.get $b)) (local.get $commonMask))))
        (local.set $at (i32.add (local.get $at) (i32.const 16)))
        (br $vectors)))))
