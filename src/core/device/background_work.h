/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* background_work.h - keeps the GPU work of a context's background thread out of the way of the program's calls. */
#ifndef ST_DEVICE_BACKGROUND_WORK_H
#define ST_DEVICE_BACKGROUND_WORK_H

/*
 * While this is on, the thread's CUDA and HIP work runs on a second stream. That work must use only memory that the thread creates and
 * destroys meanwhile. Only one thread per context may turn it on. WebGPU has a single queue, and ignores it.
 */
void st_set_background_work(int is_on);

int st_is_background_work(void);

#endif
