#!/usr/bin/env bash
# Creates the fonts of the PNG files from DejaVu Sans 2.37 (Debian: fonts-dejavu-core). Needs `pip install fonttools`.
# Usage: scripts/subset-font.sh [FOLDER with DejaVuSans.ttf and DejaVuSans-Bold.ttf]
set -euo pipefail
fonts=${1:-/usr/share/fonts/truetype/dejavu}

# Latin, Greek and Cyrillic letters; punctuation, currencies, arrows, mathematical signs and the replacement character.
letters=20-7E,A0-17F,218-21B,384-3CE,400-45F,490-491
signs=2010-2027,202F-2030,20A0-20BD,2190-2194,2212,221E,2248,2260,2264-2265,2713,2717,FFFD

for font in DejaVuSans.ttf DejaVuSans-Bold.ttf; do
    # The renderer uses no hinting, and reads kerning only from the table `kern`.
    python3 -m fontTools.subset "$fonts/$font" --unicodes="$letters,$signs" --no-hinting --legacy-kern \
        --layout-features= --drop-tables+=GPOS,GSUB,GDEF,MATH,FFTM --name-IDs+=13,14 \
        --output-file="$(dirname "$0")/../src/plot/png/$font"
done
