;; Checksums of bytes in this module's memory, where protocol/checksums.ts puts them.
;; After a change of this file, run: npm run assemble
;;
;; The memory begins with the tables of CRC-32, 1 KiB each. Table k gives the effect of a byte that k more bytes
;; follow.
(module
  (import "with" "memory" (memory 1))

  ;; Returns the Adler-32 of [at, end), which is at most 5552 bytes long so that each sum fits 32 bits.
  ;; Each round takes sixteen bytes:
  ;;     sums += bytes      before += sums so far      weighted += 16 * first byte + 15 * second + ... + 1 * last
  (func (export "adler32") (param $at i32) (param $end i32) (param $seed i32) (result i32)
    (local $a i32) (local $b i32) (local $stop i32)
    (local $bytes v128) (local $sums v128) (local $before v128) (local $weighted v128)
    (local.set $a (i32.and (local.get $seed) (i32.const 0xffff)))
    (local.set $b (i32.shr_u (local.get $seed) (i32.const 16)))
    (local.set $stop (i32.and (i32.sub (local.get $end) (local.get $at)) (i32.const -16)))
    (if (local.get $stop) (then
      (local.set $b (i32.add (local.get $b) (i32.mul (local.get $a) (local.get $stop))))
      (local.set $stop (i32.add (local.get $at) (local.get $stop)))
      (loop $next
        (local.set $bytes (v128.load (local.get $at)))
        (local.set $before (i32x4.add (local.get $before) (local.get $sums)))
        (local.set $sums (i32x4.add (local.get $sums)
          (i32x4.extadd_pairwise_i16x8_u (i16x8.extadd_pairwise_i8x16_u (local.get $bytes)))))
        (local.set $weighted (i32x4.add (local.get $weighted) (i32x4.add
          (i32x4.dot_i16x8_s (i16x8.extend_low_i8x16_u (local.get $bytes)) (v128.const i16x8 16 15 14 13 12 11 10 9))
          (i32x4.dot_i16x8_s (i16x8.extend_high_i8x16_u (local.get $bytes)) (v128.const i16x8 8 7 6 5 4 3 2 1)))))
        (local.set $at (i32.add (local.get $at) (i32.const 16)))
        (br_if $next (i32.lt_u (local.get $at) (local.get $stop))))
      (local.set $weighted (i32x4.add (local.get $weighted) (i32x4.shl (local.get $before) (i32.const 4))))
      (local.set $a (i32.add (local.get $a) (i32.add
        (i32.add (i32x4.extract_lane 0 (local.get $sums)) (i32x4.extract_lane 1 (local.get $sums)))
        (i32.add (i32x4.extract_lane 2 (local.get $sums)) (i32x4.extract_lane 3 (local.get $sums))))))
      (local.set $b (i32.add (local.get $b) (i32.add
        (i32.add (i32x4.extract_lane 0 (local.get $weighted)) (i32x4.extract_lane 1 (local.get $weighted)))
        (i32.add (i32x4.extract_lane 2 (local.get $weighted)) (i32x4.extract_lane 3 (local.get $weighted))))))))
    (block $done (loop $next
      (br_if $done (i32.ge_u (local.get $at) (local.get $end)))
      (local.set $a (i32.add (local.get $a) (i32.load8_u (local.get $at))))
      (local.set $b (i32.add (local.get $b) (local.get $a)))
      (local.set $at (i32.add (local.get $at) (i32.const 1)))
      (br $next)))
    (i32.or
      (i32.shl (i32.rem_u (local.get $b) (i32.const 65521)) (i32.const 16))
      (i32.rem_u (local.get $a) (i32.const 65521))))

  ;; Adds each 16-byte word of [at, end) to the words that are 145, 183, 211 and 300 words later. See
  ;; computeFoldedCrc32 in checksums.ts.
  (func (export "fold") (param $at i32) (param $end i32)
    (local $word v128)
    (loop $next
      (local.set $word (v128.load (local.get $at)))
      (v128.store offset=2320 (local.get $at) (v128.xor (local.get $word) (v128.load offset=2320 (local.get $at))))
      (v128.store offset=2928 (local.get $at) (v128.xor (local.get $word) (v128.load offset=2928 (local.get $at))))
      (v128.store offset=3376 (local.get $at) (v128.xor (local.get $word) (v128.load offset=3376 (local.get $at))))
      (v128.store offset=4800 (local.get $at) (v128.xor (local.get $word) (v128.load offset=4800 (local.get $at))))
      (local.set $at (i32.add (local.get $at) (i32.const 16)))
      (br_if $next (i32.lt_u (local.get $at) (local.get $end)))))

  ;; Returns the CRC-32 of [at, end). Rounds take sixteen bytes, then four, then one.
  (func (export "crc32") (param $at i32) (param $end i32) (param $seed i32) (result i32)
    (local $crc i32) (local $1 i32) (local $2 i32) (local $3 i32) (local $4 i32)
    (local.set $crc (i32.xor (local.get $seed) (i32.const -1)))
    (block $done (loop $next
      (br_if $done (i32.lt_s (i32.sub (local.get $end) (local.get $at)) (i32.const 16)))
      (local.set $1 (i32.xor (local.get $crc) (i32.load (local.get $at))))
      (local.set $2 (i32.load offset=4 (local.get $at)))
      (local.set $3 (i32.load offset=8 (local.get $at)))
      (local.set $4 (i32.load offset=12 (local.get $at)))
      (local.set $crc (i32.xor
        (i32.xor
          (i32.xor
            (i32.xor (i32.load offset=15360 (i32.and (i32.shl (local.get $1) (i32.const 2)) (i32.const 0x3fc)))
                     (i32.load offset=14336 (i32.and (i32.shr_u (local.get $1) (i32.const 6)) (i32.const 0x3fc))))
            (i32.xor (i32.load offset=13312 (i32.and (i32.shr_u (local.get $1) (i32.const 14)) (i32.const 0x3fc)))
                     (i32.load offset=12288 (i32.and (i32.shr_u (local.get $1) (i32.const 22)) (i32.const 0x3fc)))))
          (i32.xor
            (i32.xor (i32.load offset=11264 (i32.and (i32.shl (local.get $2) (i32.const 2)) (i32.const 0x3fc)))
                     (i32.load offset=10240 (i32.and (i32.shr_u (local.get $2) (i32.const 6)) (i32.const 0x3fc))))
            (i32.xor (i32.load offset=9216 (i32.and (i32.shr_u (local.get $2) (i32.const 14)) (i32.const 0x3fc)))
                     (i32.load offset=8192 (i32.and (i32.shr_u (local.get $2) (i32.const 22)) (i32.const 0x3fc))))))
        (i32.xor
          (i32.xor
            (i32.xor (i32.load offset=7168 (i32.and (i32.shl (local.get $3) (i32.const 2)) (i32.const 0x3fc)))
                     (i32.load offset=6144 (i32.and (i32.shr_u (local.get $3) (i32.const 6)) (i32.const 0x3fc))))
            (i32.xor (i32.load offset=5120 (i32.and (i32.shr_u (local.get $3) (i32.const 14)) (i32.const 0x3fc)))
                     (i32.load offset=4096 (i32.and (i32.shr_u (local.get $3) (i32.const 22)) (i32.const 0x3fc)))))
          (i32.xor
            (i32.xor (i32.load offset=3072 (i32.and (i32.shl (local.get $4) (i32.const 2)) (i32.const 0x3fc)))
                     (i32.load offset=2048 (i32.and (i32.shr_u (local.get $4) (i32.const 6)) (i32.const 0x3fc))))
            (i32.xor (i32.load offset=1024 (i32.and (i32.shr_u (local.get $4) (i32.const 14)) (i32.const 0x3fc)))
                     (i32.load offset=0 (i32.and (i32.shr_u (local.get $4) (i32.const 22)) (i32.const 0x3fc))))))))
      (local.set $at (i32.add (local.get $at) (i32.const 16)))
      (br $next)))
    (block $done (loop $next
      (br_if $done (i32.lt_s (i32.sub (local.get $end) (local.get $at)) (i32.const 4)))
      (local.set $1 (i32.xor (local.get $crc) (i32.load (local.get $at))))
      (local.set $crc (i32.xor
          (i32.xor (i32.load offset=3072 (i32.and (i32.shl (local.get $1) (i32.const 2)) (i32.const 0x3fc)))
                   (i32.load offset=2048 (i32.and (i32.shr_u (local.get $1) (i32.const 6)) (i32.const 0x3fc))))
          (i32.xor (i32.load offset=1024 (i32.and (i32.shr_u (local.get $1) (i32.const 14)) (i32.const 0x3fc)))
                   (i32.load offset=0 (i32.and (i32.shr_u (local.get $1) (i32.const 22)) (i32.const 0x3fc))))))
      (local.set $at (i32.add (local.get $at) (i32.const 4)))
      (br $next)))
    (block $done (loop $next
      (br_if $done (i32.ge_u (local.get $at) (local.get $end)))
      (local.set $1 (i32.xor (local.get $crc) (i32.load8_u (local.get $at))))
      (local.set $crc (i32.xor (i32.shr_u (local.get $crc) (i32.const 8)) (i32.load offset=0 (i32.and (i32.shl (local.get $1) (i32.const 2)) (i32.const 0x3fc)))))
      (local.set $at (i32.add (local.get $at) (i32.const 1)))
      (br $next)))
    (i32.xor (local.get $crc) (i32.const -1))))
