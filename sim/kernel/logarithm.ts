/**
 * A logarithm built from basic arithmetic only. The last bit of `Math.log` varies between
 * JavaScript engines and versions, and one different bit would change the rest of a simulation.
 */

/*!
 * `naturalLog` follows __ieee754_log of fdlibm. Copyright (C) 1993 by Sun Microsystems, Inc. All rights reserved.
 * Developed at SunPro, a Sun Microsystems, Inc. business. Permission to use, copy, modify, and distribute this software is
 * freely granted, provided that this notice is preserved.
 */

/** ln 2 split into two parts, so that the high part times a small integer is exact. */
const LN2_HIGH = 6.9314718036912381649e-1;
const LN2_LOW = 1.90821492927058770002e-10;

const bytes = new DataView(new ArrayBuffer(8));

/** @param x A positive number that is not subnormal. */
export function naturalLog(x: number): number {
  bytes.setFloat64(0, x);
  const high = bytes.getInt32(0);
  const fraction = high & 0xfffff;
  // x = 2^k × (1 + f), with 1 + f between √½ and √2.
  const above = (fraction + 0x95f64) & 0x100000;
  const k = (high >> 20) - 1023 + (above >> 20);
  bytes.setInt32(0, fraction | (above ^ 0x3ff00000));
  const f = bytes.getFloat64(0) - 1;
  if ((0xfffff & (2 + fraction)) < 3) {
    if (f === 0) return k * LN2_HIGH + k * LN2_LOW;
    const rest = f * f * (0.5 - (1 / 3) * f);
    return k * LN2_HIGH - (rest - k * LN2_LOW - f);
  }
  const s = f / (2 + f);
  const z = s * s;
  const w = z * z;
  const even =
    w * (3.999999999940941908e-1 + w * (2.222219843214978396e-1 + w * 1.531383769920937332e-1));
  const odd =
    z *
    (6.66666666666673513e-1 +
      w * (2.857142874366239149e-1 + w * (1.818357216161805012e-1 + w * 1.479819860511658591e-1)));
  const series = odd + even;
  if (((fraction - 0x6147a) | (0x6b851 - fraction)) > 0) {
    const half = 0.5 * f * f;
    return k * LN2_HIGH - (half - (s * (half + series) + k * LN2_LOW) - f);
  }
  return k * LN2_HIGH - (s * (f - series) - k * LN2_LOW - f);
}
