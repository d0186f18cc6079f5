;; The loops of crc64.ts, which explains the method. generated/kernel-module.ts holds this file in assembled form.
(module
  (memory (export "memory") 3 3)

  ;; XORs nine bytes of the window into each byte from $at to $end. The window moves along with $at. The offsets are the lower
  ;; exponents of the sparse multiple. The loop works on 16 bytes at a time, so it may change up to 15 bytes after $end.
  (func (export "fold") (param $window i32) (param $at i32) (param $end i32)
    (loop $next
      (local.get $at)
      (v128.load (local.get $at))
      (v128.xor (v128.load offset=0 (local.get $window)))
      (v128.xor (v128.load offset=60 (local.get $window)))
      (v128.xor (v128.load offset=87 (local.get $window)))
      (v128.xor (v128.load offset=640 (local.get $window)))
      (v128.xor (v128.load offset=1112 (local.get $window)))
      (v128.xor (v128.load offset=1876 (local.get $window)))
      (v128.xor (v128.load offset=1992 (local.get $window)))
      (v128.xor (v128.load offset=1996 (local.get $window)))
      (v128.xor (v128.load offset=2071 (local.get $window)))
      (v128.store)
      (local.set $window (i32.add (local.get $window) (i32.const 16)))
      (br_if $next (i32.lt_u (local.tee $at (i32.add (local.get $at) (i32.const 16))) (local.get $end)))))

  ;; Returns the CRC register after the bytes from $at to $end. It uses the eight tables at address 0 ("slicing-by-8").
  (func (export "update") (param $crc i64) (param $at i32) (param $end i32) (result i64)
    (local $word i64)
    (block $done
      (loop $words
        (br_if $done (i32.gt_u (i32.add (local.get $at) (i32.const 8)) (local.get $end)))
        (local.set $word (i64.xor (local.get $crc) (i64.load (local.get $at))))
        (i64.const 0)
        (i64.xor (i64.load offset=14336 (i32.shl (i32.and (i32.wrap_i64 (i64.shr_u (local.get $word) (i64.const 0)))
          (i32.const 255)) (i32.const 3))))
        (i64.xor (i64.load offset=12288 (i32.shl (i32.and (i32.wrap_i64 (i64.shr_u (local.get $word) (i64.const 8)))
          (i32.const 255)) (i32.const 3))))
        (i64.xor (i64.load offset=10240 (i32.shl (i32.and (i32.wrap_i64 (i64.shr_u (local.get $word) (i64.const 16)))
          (i32.const 255)) (i32.const 3))))
        (i64.xor (i64.load offset=8192 (i32.shl (i32.and (i32.wrap_i64 (i64.shr_u (local.get $word) (i64.const 24)))
          (i32.const 255)) (i32.const 3))))
        (i64.xor (i64.load offset=6144 (i32.shl (i32.and (i32.wrap_i64 (i64.shr_u (local.get $word) (i64.const 32)))
          (i32.const 255)) (i32.const 3))))
        (i64.xor (i64.load offset=4096 (i32.shl (i32.and (i32.wrap_i64 (i64.shr_u (local.get $word) (i64.const 40)))
          (i32.const 255)) (i32.const 3))))
        (i64.xor (i64.load offset=2048 (i32.shl (i32.and (i32.wrap_i64 (i64.shr_u (local.get $word) (i64.const 48)))
          (i32.const 255)) (i32.const 3))))
        (i64.xor (i64.load offset=0 (i32.shl (i32.and (i32.wrap_i64 (i64.shr_u (local.get $word) (i64.const 56)))
          (i32.const 255)) (i32.const 3))))
        (local.set $crc)
        (local.set $at (i32.add (local.get $at) (i32.const 8)))
        (br $words)))
    (block $done
      (loop $bytes
        (br_if $done (i32.ge_u (local.get $at) (local.get $end)))
        (local.set $crc (i64.xor (i64.shr_u (local.get $crc) (i64.const 8))
          (i64.load (i32.shl (i32.and (i32.xor (i32.wrap_i64 (local.get $crc)) (i32.load8_u (local.get $at)))
            (i32.const 255)) (i32.const 3)))))
        (local.set $at (i32.add (local.get $at) (i32.const 1)))
        (br $bytes)))
    (local.get $crc)))
