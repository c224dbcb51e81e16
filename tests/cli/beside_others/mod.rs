//! Tests runs on servers that have a memory limit and keys of others.

mod advice;
mod cases;
mod copies;
mod drawn;
mod reading;
mod servers;
mod stranded_pages;
