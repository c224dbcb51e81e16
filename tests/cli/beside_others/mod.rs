//! Tests runs on servers that have a memory limit and keys of others.

mod advice;
mod cases;
mod drawn;
mod servers;
mod stranded_pages;
