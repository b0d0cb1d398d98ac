;; Merges, packs and sums the 16384 registers of a HyperLogLog. kernels.ts specifies the functions and the layout of the
;; memory: the ranks are at offset 0, one byte each, and the packed registers at 16384, six bits each.
(module
  (import "env" "memory" (memory 1 1))

  ;; Constants are mutable globals that are copied to locals, because V8 rebuilds a v128.const in each iteration.

  ;; Three bytes hold four registers. These indexes give each 16-bit lane the two bytes that contain a pair of them.
  (global $pairBytes (mut v128) (v128.const i8x16 0 1 1 2 3 4 4 5 6 7 7 8 9 10 10 11))
  ;; The first pair is in bits 0 to 11 of its lane, and the second in bits 4 to 15. These factors move the first there too.
  (global $pairFactors (mut v128) (v128.const i16x8 16 1 16 1 16 1 16 1))

  (func (export "merge")
    (local $from i32) (local $to i32) (local $pairs v128) (local $bytes v128) (local $factors v128)
    (local.set $bytes (global.get $pairBytes))
    (local.set $factors (global.get $pairFactors))
    (loop $vectors
      (local.set $pairs (i16x8.mul
        (i8x16.swizzle (v128.load offset=16384 (local.get $from)) (local.get $bytes))
        (local.get $factors)))
      ;; Move bits 4 to 9 of each lane to its low byte, and bits 10 to 15 to its high byte.
      (v128.store (local.get $to) (i8x16.max_u (v128.load (local.get $to)) (v128.or
        (i16x8.shr_u (i16x8.shl (local.get $pairs) (i32.const 6)) (i32.const 10))
        (i16x8.shl (i16x8.shr_u (local.get $pairs) (i32.const 10)) (i32.const 8)))))
      (local.set $from (i32.add (local.get $from) (i32.const 12)))
      (local.set $to (i32.add (local.get $to) (i32.const 16)))
      (br_if $vectors (i32.lt_u (local.get $to) (i32.const 16384)))))

  ;; A dot product with these factors joins two 12-bit pairs.
  (global $quadFactors (mut v128) (v128.const i16x8 1 4096 1 4096 1 4096 1 4096))
  ;; The low three bytes of each 32-bit lane, followed by zeros.
  (global $quadBytes (mut v128) (v128.const i8x16 0 1 2 4 5 6 8 9 10 12 13 14 -1 -1 -1 -1))

  (func (export "pack")
    (local $from i32) (local $to i32) (local $ranks v128) (local $pairs v128) (local $bytes v128) (local $factors v128)
    (local.set $bytes (global.get $quadBytes))
    (local.set $factors (global.get $quadFactors))
    (loop $vectors
      (local.set $ranks (v128.load (local.get $from)))
      ;; Move the high byte of each 16-bit lane to bits 6 to 11.
      (local.set $pairs (v128.or
        (i16x8.shr_u (i16x8.shl (local.get $ranks) (i32.const 8)) (i32.const 8))
        (i16x8.shl (i16x8.shr_u (local.get $ranks) (i32.const 8)) (i32.const 6))))
      ;; The next iteration overwrites the four zero bytes.
      (v128.store offset=16384 (local.get $to)
        (i8x16.swizzle (i32x4.dot_i16x8_s (local.get $pairs) (local.get $factors)) (local.get $bytes)))
      (local.set $to (i32.add (local.get $to) (i32.const 12)))
      (local.set $from (i32.add (local.get $from) (i32.const 16)))
      (br_if $vectors (i32.lt_u (local.get $from) (i32.const 16384)))))

  ;; The high and the low byte of 2 ** (15 - i). A lookup outside of the 16 entries returns 0.
  (global $highPowers (mut v128) (v128.const i8x16 128 64 32 16 8 4 2 1 0 0 0 0 0 0 0 0))
  (global $lowPowers (mut v128) (v128.const i8x16 0 0 0 0 0 0 0 0 128 64 32 16 8 4 2 1))

  ;; Works in blocks of 1024 ranks, whose sums cannot overflow a lane. One pass over a block adds the ranks from `$first`
  ;; to `$first` + 15, in units of `$unit`. Another pass follows only if the block has higher ranks.
  (func (export "summarize") (result i32 f64)
    (local $block i32) (local $end i32) (local $at i32) (local $zeroCount i32) (local $sum f64) (local $unit f64)
    (local $ranks v128) (local $first v128) (local $highest v128) (local $zeros v128) (local $none v128)
    (local $high v128) (local $low v128) (local $highTable v128) (local $lowTable v128)
    (local.set $highTable (global.get $highPowers))
    (local.set $lowTable (global.get $lowPowers))
    (loop $blocks
      (local.set $end (i32.add (local.get $block) (i32.const 1024)))
      (local.set $first (i8x16.splat (i32.const 1)))
      (local.set $unit (f64.const 0x1p-16))
      (local.set $highest (local.get $none))
      (loop $passes
        (local.set $at (local.get $block))
        (local.set $zeros (local.get $none))
        (local.set $high (local.get $none))
        (local.set $low (local.get $none))
        (loop $vectors
          (local.set $ranks (v128.load (local.get $at)))
          (local.set $highest (i8x16.max_u (local.get $highest) (local.get $ranks)))
          ;; A comparison returns -1 for true.
          (local.set $zeros (i8x16.sub (local.get $zeros) (i8x16.eq (local.get $ranks) (local.get $none))))
          (local.set $ranks (i8x16.sub (local.get $ranks) (local.get $first)))
          (local.set $high (i16x8.add (local.get $high)
            (i16x8.extadd_pairwise_i8x16_u (i8x16.swizzle (local.get $highTable) (local.get $ranks)))))
          (local.set $low (i16x8.add (local.get $low)
            (i16x8.extadd_pairwise_i8x16_u (i8x16.swizzle (local.get $lowTable) (local.get $ranks)))))
          (local.set $at (i32.add (local.get $at) (i32.const 16)))
          (br_if $vectors (i32.lt_u (local.get $at) (local.get $end))))
        (local.set $sum (f64.add (local.get $sum) (f64.mul (local.get $unit) (f64.convert_i32_u
          (i32.add (i32.shl (call $addLanes (local.get $high)) (i32.const 8)) (call $addLanes (local.get $low)))))))
        (local.set $first (i8x16.add (local.get $first) (i8x16.splat (i32.const 16))))
        (local.set $unit (f64.mul (local.get $unit) (f64.const 0x1p-16)))
        (br_if $passes (v128.any_true (i8x16.ge_u (local.get $highest) (local.get $first)))))
      (if (v128.any_true (i8x16.gt_u (local.get $highest) (i8x16.splat (i32.const 40))))
        (then (local.set $sum (f64.const inf))))
      (local.set $zeroCount (i32.add (local.get $zeroCount)
        (call $addLanes (i16x8.extadd_pairwise_i8x16_u (local.get $zeros)))))
      (br_if $blocks (i32.lt_u (local.tee $block (local.get $end)) (i32.const 16384))))
    (local.get $zeroCount)
    (local.get $sum))

  ;; Adds eight unsigned 16-bit lanes.
  (func $addLanes (param $lanes v128) (result i32)
    (local.set $lanes (i32x4.extadd_pairwise_i16x8_u (local.get $lanes)))
    (i32.add
      (i32.add (i32x4.extract_lane 0 (local.get $lanes)) (i32x4.extract_lane 1 (local.get $lanes)))
      (i32.add (i32x4.extract_lane 2 (local.get $lanes)) (i32x4.extract_lane 3 (local.get $lanes))))))
