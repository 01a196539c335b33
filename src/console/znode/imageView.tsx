import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { rasterImageOf } from "./rasterImage.ts";

/** A picture, drawn dot by dot: whatever else the data hold has no effect. */
export function ImageView({ data }: { data: Uint8Array }): JSX.Element {
  const canvas = useRef<HTMLCanvasElement>(null);
  const isBroken = useSignal(false);
  const image = rasterImageOf(data);
  useEffect(() => {
    if (image === null) return;
    let isCurrent = true;
    createImageBitmap(new Blob([data.slice()], { type: image.type })).then(
      (bitmap) => {
        if (isCurrent) canvas.current?.getContext("2d")?.drawImage(bitmap, 0, 0);
        bitmap.close();
      },
      () => isCurrent && (isBroken.value = true),
    );
    return () => {
      isCurrent = false;
      isBroken.value = false;
    };
  }, [data]);
  if (isBroken.value || image === null) return <p class="note warning">The image is corrupt.</p>;
  const size = `${image.width} × ${image.height}`;
  return (
    <figure class="data-image">
      <canvas
        ref={canvas}
        width={image.width}
        height={image.height}
        role="img"
        aria-label={`Image, ${size}`}
      />
      <figcaption class="faint">
        {image.type.slice("image/".length).toUpperCase()}, {size}
      </figcaption>
    </figure>
  );
}
