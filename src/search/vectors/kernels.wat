;; Compares two float32 vectors. kernels.ts specifies the functions, the order of the additions and the layout of the
;; memory: the query is at offset 0, and the stored vector at $stored.
(module
  (import "env" "memory" (memory 4 4))

  ;; Adds 16 sums. The loops keep that many, so that an addition need not wait for the previous one.
  (func $total (param $a v128) (param $b v128) (param $c v128) (param $d v128) (result f32)
    (local.set $a (f32x4.add (f32x4.add (local.get $a) (local.get $c)) (f32x4.add (local.get $b) (local.get $d))))
    (f32.add
      (f32.add (f32x4.extract_lane 0 (local.get $a)) (f32x4.extract_lane 2 (local.get $a)))
      (f32.add (f32x4.extract_lane 1 (local.get $a)) (f32x4.extract_lane 3 (local.get $a)))))

  (func (export "products") (param $stored i32) (param $size i32) (result f32)
    (local $at i32) (local $a v128) (local $b v128) (local $c v128) (local $d v128)
    (loop $blocks
      (local.set $a (f32x4.add (local.get $a)
        (f32x4.mul (v128.load offset=0 (local.get $at)) (v128.load offset=0 (local.get $stored)))))
      (local.set $b (f32x4.add (local.get $b)
        (f32x4.mul (v128.load offset=16 (local.get $at)) (v128.load offset=16 (local.get $stored)))))
      (local.set $c (f32x4.add (local.get $c)
        (f32x4.mul (v128.load offset=32 (local.get $at)) (v128.load offset=32 (local.get $stored)))))
      (local.set $d (f32x4.add (local.get $d)
        (f32x4.mul (v128.load offset=48 (local.get $at)) (v128.load offset=48 (local.get $stored)))))
      (local.set $at (i32.add (local.get $at) (i32.const 64)))
      (local.set $stored (i32.add (local.get $stored) (i32.const 64)))
      (br_if $blocks (i32.lt_u (local.get $at) (local.get $size))))
    (call $total (local.get $a) (local.get $b) (local.get $c) (local.get $d)))

  (func (export "squares") (param $stored i32) (param $size i32) (result f32)
    (local $at i32) (local $a v128) (local $b v128) (local $c v128) (local $d v128) (local $difference v128)
    (loop $blocks
      (local.set $difference (f32x4.sub (v128.load offset=0 (local.get $at)) (v128.load offset=0 (local.get $stored))))
      (local.set $a (f32x4.add (local.get $a) (f32x4.mul (local.get $difference) (local.get $difference))))
      (local.set $difference (f32x4.sub (v128.load offset=16 (local.get $at)) (v128.load offset=16 (local.get $stored))))
      (local.set $b (f32x4.add (local.get $b) (f32x4.mul (local.get $difference) (local.get $difference))))
      (local.set $difference (f32x4.sub (v128.load offset=32 (local.get $at)) (v128.load offset=32 (local.get $stored))))
      (local.set $c (f32x4.add (local.get $c) (f32x4.mul (local.get $difference) (local.get $difference))))
      (local.set $difference (f32x4.sub (v128.load offset=48 (local.get $at)) (v128.load offset=48 (local.get $stored))))
      (local.set $d (f32x4.add (local.get $d) (f32x4.mul (local.get $difference) (local.get $difference))))
      (local.set $at (i32.add (local.get $at) (i32.const 64)))
      (local.set $stored (i32.add (local.get $stored) (i32.const 64)))
      (br_if $blocks (i32.lt_u (local.get $at) (local.get $size))))
    (call $total (local.get $a) (local.get $b) (local.get $c) (local.get $d))))
